// Events in which two nodes lead, or believe so: several steps that chance would hardly ever put in a row.

import type { ModelNode } from "@millrace/models/raft";
import { changeVoters } from "./membership.js";
import { noticeLoss, separate, toLeader, work } from "./work.js";

/**
 * The others believe that the leader is gone, and it does not hear of that: two lead, in different terms. The one that is alone has
 * entries that no other node gets.
 */
export const depose = toLeader((leader, world) => {
  const { nodeId } = leader;
  const { living, cuts, nowMs, random } = world;
  for (const other of living.filter((node) => node !== leader)) {
    cuts.add(`${nodeId}>${other.nodeId}`);
    cuts.add(`${other.nodeId}>${nodeId}`);
    other.step({ peerLost: nodeId }, nowMs);
  }
  if (random.chance(0.3)) {
    changeVoters(leader, world);
  } else if (random.chance(0.5)) {
    leader.propose(world.nextValue(), nowMs);
  }
  return undefined;
});

/**
 * Of four voters, a leader adds a fifth one, and only that one hears of it. The next leader removes the first one. If both could,
 * then each would have a majority (Ongaro, raft-dev, July 2015).
 */
export const quarrel = toLeader((leader, world) => {
  const voters = leader.log.state.voters.at(-1)?.voters ?? [];
  const fifth = world.nodes.find(({ self }) => !voters.includes(self));
  if (voters.length !== 4 || fifth === undefined || fifth.raft === undefined) {
    return false;
  }
  const others = world.nodes.filter(({ self }) => voters.includes(self) && self !== leader.self);
  separate(world, [leader, fifth], others);
  const more = [...voters, fifth.self];
  if (leader.raft?.whyNotVoters(more) !== undefined) {
    return false;
  }
  leader.propose(world.nextValue(), world.nowMs, more);
  noticeLoss(leader, world);
  const second = (): ModelNode | undefined => others.find(({ raft }) => raft?.role === "leader");
  for (let round = 0; round < 100 && second() === undefined; round++) {
    work(world);
  }
  const next = second();
  const fewer = voters.filter((voter) => voter !== leader.self);
  if (next?.raft?.whyNotVoters(fewer) === undefined) {
    next?.propose(world.nextValue(), world.nowMs, fewer);
  }
  const ally = others.find((node) => node !== next);
  const rest = others.filter((node) => node !== next && node !== ally);
  separate(
    world,
    [leader, fifth, ...rest],
    others.filter((node) => !rest.includes(node)),
  );
  return undefined;
});

/** The first voter's disk forgets that it is no longer alone, and an entry that only the others have flushed. */
export const crashWithNewVoters = toLeader((leader, world) => {
  leader.propose(world.nextValue(), world.nowMs);
  if (!changeVoters(leader, world)) {
    return false;
  }
  leader.log.write();
  leader.logMoved(world.nowMs);
  for (let round = 0; round < 8; round++) {
    for (const node of world.living) {
      if (node !== leader) {
        while (node.unstored.length > 0) {
          node.store(world.nowMs);
        }
        node.log.write();
        node.log.flush();
        node.logMoved(world.nowMs);
      }
      while (world.post(node));
    }
    for (const letter of world.mail.filter(({ from, to }) => [from, to].includes(leader.self))) {
      world.deliver(letter);
    }
  }
  leader.crash();
  return undefined;
});
