// Voters that come and go, and nodes that are none: they fetch what is committed, as brokers do.

import { LEADER_SILENCE_MS } from "@millrace/controller";
import type { ModelNode } from "@millrace/models/raft";
import type { Voter } from "@millrace/raft";
import type { World } from "./world.js";

const isSame = (one: Voter, other: Voter): boolean => one.directoryId === other.directoryId;

/** Whether a majority of these still has its disks, `lost` being gone. */
function isAlive(voters: readonly Voter[], { nodes }: World, lost?: Voter): boolean {
  const alive = voters.filter(
    (voter) => voter !== lost && nodes.some(({ self }) => isSame(self, voter)),
  );
  return voters.length === 0 || alive.length * 2 > voters.length;
}

/** No voters that are in any log would lose their majority for good. */
export function mayLose(world: World, self: Voter): boolean {
  return world.nodes.every(({ log }) =>
    log.state.voters.every(({ voters }) =>
      isAlive(
        voters,
        world,
        voters.find((voter) => isSame(voter, self)),
      ),
    ),
  );
}

/** The leader adds a node, removes one, or replaces all that is gone, one by one. */
export function changeVoters(leader: ModelNode, world: World): boolean {
  const { random, nodes } = world;
  const voters = leader.log.state.voters.at(-1)?.voters ?? [];
  const others = nodes
    .map(({ self }) => self)
    .filter((one) => !voters.some((voter) => isSame(voter, one)));
  const gone = voters.find((voter) => !nodes.some(({ self }) => isSame(self, voter)));
  const [first, ...more] = voters;
  if (first === undefined) {
    return false;
  }
  const leaving = gone ?? random.pick([first, ...more]);
  const isGrowing = gone === undefined && voters.length < 5 && random.chance(0.6);
  // More than one at a time is refused, unless the leader is alone.
  const added = isGrowing ? others.slice(0, voters.length === 1 ? 2 : 1 + random.below(2)) : [];
  const next = isGrowing ? [...voters, ...added] : voters.filter((voter) => voter !== leaving);
  if (!isAlive(next, world) || leader.raft?.whyNotVoters(next) !== undefined) {
    return false;
  }
  return leader.propose(world.nextValue(), world.nowMs, next);
}

/** The leader has told the node to. */
export function fetchSnapshot(world: World, node: ModelNode): void {
  const { snapshotFrom } = node;
  if (snapshotFrom !== undefined && !world.snapshots.some((fetched) => fetched.node === node)) {
    const { snapshot } = world.node(snapshotFrom).log;
    world.snapshots = [...world.snapshots, { node, snapshot }];
  }
}

/**
 * Without a leader that pushes, a node asks any other for what that one knows to be committed. While
 * the nodes heal, only those that know no leader ask: the core must give a silent one up by itself.
 */
export function fetchAsObserver(world: World, node: ModelNode): void {
  const { nowMs, random, cuts } = world;
  const { log, raft } = node;
  const source = world.node(1 + random.below(5));
  const isReachable =
    source.raft !== undefined &&
    !world.isPaused(source) &&
    !cuts.has(`${source.nodeId}>${node.nodeId}`) &&
    !cuts.has(`${node.nodeId}>${source.nodeId}`);
  if (
    source === node ||
    !isReachable ||
    raft === undefined ||
    raft.role === "leader" ||
    (raft.leaderId >= 0 && (world.isHealing || nowMs - raft.leaderHeardAtMs < LEADER_SILENCE_MS))
  ) {
    return;
  }
  const { endOffset, epoch } = source.log.snapshot;
  if (endOffset > log.snapshot.endOffset && log.epochBefore(endOffset) !== epoch) {
    log.install(source.log.snapshot);
    node.applied = { offset: endOffset, state: source.log.snapshot.state };
    node.logMoved(nowMs);
  }
  const news = source.log.batches.filter(
    (batch) =>
      batch.endOffset <= source.applied.offset &&
      batch.endOffset > log.snapshot.endOffset &&
      log.epochBefore(batch.endOffset) !== batch.epoch,
  );
  const [first] = news;
  if (first !== undefined) {
    log.truncateTo(first.baseOffset);
    log.append(news);
    node.logMoved(nowMs);
  }
  // A full disk may have taken back what the other one has applied: then it shows nothing.
  const shown = source.log.epochBefore(source.applied.offset);
  if (shown !== undefined && log.epochBefore(source.applied.offset) === shown) {
    node.apply(source.applied.offset);
  }
}
