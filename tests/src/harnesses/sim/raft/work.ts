// What events are made of: whom they happen to, who hears whom, and the ordinary course of things.

import type { ModelNode } from "@millrace/models/raft";
import { fetchAsObserver, fetchSnapshot } from "./membership.js";
import type { World } from "./world.js";

/** Runs the event; false when there was nothing to do. */
export type Event = (world: World) => boolean;

/** Something that happens to one node whose process runs. */
export const toNode =
  (happen: (node: ModelNode, world: World) => boolean | undefined): Event =>
  (world) => {
    const [first, ...others] = world.living.filter((node) => !world.isPaused(node));
    return first !== undefined && happen(world.random.pick([first, ...others]), world) !== false;
  };

export const toLeader =
  (happen: (node: ModelNode, world: World) => boolean | undefined): Event =>
  (world) => {
    const leaders = world.living.filter(
      (node) => node.raft?.role === "leader" && !world.isPaused(node),
    );
    const [first, ...others] = leaders;
    return first !== undefined && happen(world.random.pick([first, ...others]), world) !== false;
  };

/** Two parts that cannot hear each other; within each, all can. */
export function separate(
  { cuts }: World,
  part: readonly ModelNode[],
  rest: readonly ModelNode[],
): void {
  cuts.clear();
  for (const { nodeId: one } of part) {
    for (const { nodeId: other } of rest) {
      cuts.add(`${one}>${other}`);
      cuts.add(`${other}>${one}`);
    }
  }
}

export function noticeLoss({ nodeId }: ModelNode, { living, nowMs }: World): void {
  for (const other of living) {
    other.step({ peerLost: nodeId }, nowMs);
  }
}

/** Some milliseconds in which all get on with it. */
export const work: Event = (world) => {
  const { random, diskSpeed, mailSpeed } = world;
  world.nowMs += 1 + random.below(40);
  for (const node of world.living.filter((one) => !world.isPaused(one))) {
    // A node that stood still hears what has arrived before it looks at the clock.
    if (world.nowMs - node.wakeAtMs > 20) {
      for (const letter of world.mail.filter(({ to }) => to.nodeId === node.nodeId)) {
        world.deliver(letter);
      }
    }
    if (node.wakeAtMs <= world.nowMs) {
      node.step({ time: true }, world.nowMs);
    }
    while (node.unstored.length > 0 && random.chance(diskSpeed)) {
      node.store(world.nowMs);
    }
    if (random.chance(diskSpeed)) {
      node.log.write();
      node.logMoved(world.nowMs);
    }
    if (random.chance(diskSpeed)) {
      node.log.flush();
      node.logMoved(world.nowMs);
    }
    if (!world.isHealing && random.chance(0.3)) {
      node.propose(world.nextValue(), world.nowMs);
    }
    while (world.nowMs >= (world.slowUntilMs.get(node.nodeId) ?? 0) && world.post(node));
    fetchAsObserver(world, node);
    fetchSnapshot(world, node);
  }
  for (let count = world.mail.length; count > 0; count--) {
    const letter = world.nextLetter();
    if (letter !== undefined && random.chance(mailSpeed)) {
      world.deliver(letter);
    }
  }
  return true;
};
