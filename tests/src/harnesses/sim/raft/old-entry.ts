// Figure 8 of the paper, which chance hardly ever draws: an entry of an old term gets onto a majority, and a node that has a newer
// one is elected all the same.

import type { ModelNode } from "@millrace/models/raft";
import { noticeLoss, separate, work } from "./work.js";
import type { World } from "./world.js";

const ROUNDS = 300;

/** With three voters that are all there. Whatever becomes of it, the seed goes on. */
export function replaceOldEntry(world: World): void {
  const { nodes } = world;
  const isLeading = ({ raft }: ModelNode): boolean => raft?.role === "leader";
  until(world, () => nodes.some(isLeading));
  const first = nodes.find(isLeading);
  const voters = first?.log.state.voters.at(-1)?.voters ?? [];
  const others = nodes.filter((node) => node !== first && voters.includes(node.self));
  if (first === undefined || voters.length !== 3 || others.length !== 2) {
    return;
  }
  isolate(world, first);
  first.propose(world.nextValue(), world.nowMs);
  flush(world, first);
  const { endOffset } = first.log;
  until(world, () => others.some(isLeading));
  const newer = others.find(isLeading);
  const last = others.find((node) => node !== newer);
  if (newer === undefined || last === undefined) {
    return;
  }
  isolate(world, newer);
  flush(world, newer);
  // The first leader leads again, and its old entry gets to the last node. That of its new term does not get to its own disk.
  for (let round = 0; round < ROUNDS && last.log.flushedOffset < endOffset; round++) {
    talk(world, first, last);
  }
  talk(world, first, last);
  talk(world, first, last);
  const term = last.raft?.term ?? 0;
  isolate(world, first);
  const hasWon = (): boolean => isLeading(newer) && (newer.raft?.term ?? 0) > term;
  for (let round = 0; round < ROUNDS && !hasWon(); round++) {
    talk(world, newer, last);
  }
}

function talk(world: World, leader: ModelNode, follower: ModelNode): void {
  world.nowMs += 20;
  for (const node of [leader, follower]) {
    if (node.wakeAtMs <= world.nowMs) {
      node.step({ time: true }, world.nowMs);
    }
    while (node.unstored.length > 0) {
      node.store(world.nowMs);
    }
    while (world.post(node));
  }
  for (const letter of world.mail) {
    world.deliver(letter);
  }
  flush(world, follower);
}

function isolate(world: World, node: ModelNode): void {
  const others = world.nodes.filter((one) => one !== node);
  separate(world, [node], others);
  noticeLoss(node, world);
}

function flush({ nowMs }: World, node: ModelNode): void {
  node.log.write();
  node.logMoved(nowMs);
  node.log.flush();
  node.logMoved(nowMs);
}

function until(world: World, isReached: () => boolean): void {
  for (let round = 0; round < ROUNDS && !isReached(); round++) {
    work(world);
  }
}
