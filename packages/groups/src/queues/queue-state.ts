// The durable state of a share group in one partition. The partition's leader owns it, and the
// coordinator stores it in the `offset` record. The record's metadata holds the state epoch and the
// sequence number of the last write, which keep out former leaders and late requests. From a reset or
// a new leader's claim until the next write, a third number keeps the leader epoch of the position.

import type { Moment } from "@millrace/coordinator";
import { EARLIEST_TIMESTAMP, queueStateSteps as steps } from "@millrace/protocol";
import { type CommandOf, type GroupDecision, type Refusal, refused } from "../command.js";
import { kindProblem } from "../members/membership.js";
import { EMPTY_GROUP_ID, MEMORY_FULL, newGroupRefusal } from "../refusals.js";
import { groupRecord, type StateRecord } from "../state/apply.js";
import { type DatedOffset, dated } from "../state/dated-offset.js";
import {
  type CommittedOffset,
  type Group,
  type GroupState,
  memberCountOf,
} from "../state/group-state.js";
import { freeBytes, GROUP_BYTES, sizeOfOffset } from "../state/size.js";
import { arePagesFull, pageRecords, pagesOf, replacePages } from "./queue-pages.js";

/** A write of more pages may exceed a batch, so it is not atomic. Only retention causes one. */
const ATOMIC_PAGES_MAX = 256;

/** The settings of a mirrored queue whose source does not report its own: they skip no record. */
export const mirroredDefaults = {
  startTimestamp: EARLIEST_TIMESTAMP,
  isolationLevel: 1,
  startOnlyFor: null,
} as const;

interface Claim {
  readonly stateEpoch: number;
  readonly sequence: number;
  readonly positionEpoch: number | undefined;
}

type Claimed = Pick<CommittedOffset, "leaderEpoch" | "metadata" | "progress">;

/** A reset stores no state epoch, so no leader's fits afterwards. */
export function claimOf(stored: Claimed | undefined): Claim {
  const [stateEpoch = -1, sequence = 0, positionEpoch] =
    stored?.metadata?.split(".").map(Number) ?? [];
  return { stateEpoch, sequence, positionEpoch };
}

function claimMetadata(
  stored: CommittedOffset | undefined,
  stateEpoch: number,
  leaderEpoch: number,
): string {
  const { positionEpoch = stored?.leaderEpoch ?? leaderEpoch } = claimOf(stored);
  return positionEpoch === leaderEpoch ? `${stateEpoch}.0` : `${stateEpoch}.0.${positionEpoch}`;
}

/** Returns the state after a reset to `offset`, which the log had reached in `positionEpoch`. */
export function queueStart(offset: number, positionEpoch: number): DatedOffset {
  const metadata = positionEpoch < 0 ? null : `-1.0.${positionEpoch}`;
  return dated({ offset, leaderEpoch: -1, metadata, progress: null }, "in metadata");
}

const noShareGroup = (groupId: string): Refusal =>
  refused(
    "GROUP_ID_NOT_FOUND",
    `there is no share group (queue) ${groupId}: check its name, or start its first worker`,
  );

const wantedPages = (state: GroupState, request: CommandOf<"queueState">["request"]) =>
  request.step === steps.claim || request.withPages ? pagesOf(state, request) : undefined;

/** Only a former leader can have handed out jobs that the claiming one does not know of. */
function claimantsOf({ members }: Group, formerLeaderEpoch: number, leaderEpoch: number): string[] {
  const isTakeOver = formerLeaderEpoch >= 0 && formerLeaderEpoch < leaderEpoch;
  return isTakeOver
    ? [...members].filter(([, { settings }]) => settings.claimsLocks).map(([memberId]) => memberId)
    : [];
}

function notStarted({ offsets }: Group, topicId: string): { position: null; readsTopic?: true } {
  const readsTopic = (offsets.get(topicId)?.size ?? 0) > 0;
  return { position: null, ...(readsTopic && { readsTopic }) };
}

export function queueState(
  state: GroupState,
  { request }: CommandOf<"queueState">,
  at: Moment,
): GroupDecision<"queueState"> {
  const { groupId, leaderEpoch, partition, step, topicId } = request;
  if (step === steps.replace) {
    return replaceState(state, request);
  }
  const group = state.groups.get(groupId);
  if (group?.share === undefined) {
    return noShareGroup(groupId);
  }
  const stored = group.offsets.get(topicId)?.get(partition);
  const { positionEpoch, sequence, stateEpoch } = claimOf(stored);
  const known = {
    defaults: group.share,
    formerLeaderEpoch: stored?.leaderEpoch ?? -1,
    ...(arePagesFull(state, groupId) && { arePagesFull: true }),
    ...(positionEpoch !== undefined && { positionEpoch }),
  };
  const pages = wantedPages(state, request);
  const position = step === steps.claim ? (stored ?? request.position) : request.position;
  if (step === steps.read || position === null) {
    const found = stored ? { position: { ...stored, pages } } : notStarted(group, topicId);
    return { answer: { ...known, stateEpoch, ...found } };
  }
  const recordOf = (metadata: string): StateRecord => {
    const { offset, progress } = position;
    const body = dated({ offset, leaderEpoch, metadata, progress }, "in metadata");
    return { kind: "offset", groupId, topicId, partition, body };
  };
  if (step === steps.claim) {
    if (leaderEpoch < known.formerLeaderEpoch) {
      return refused("FENCED_LEADER_EPOCH", "a newer leader of the partition holds the queue");
    }
    if (sizeOfOffset({ ...position, metadata: null }) > freeBytes(state) && !stored) {
      return MEMORY_FULL;
    }
    // The record's offset is an epoch that no earlier claim had, even in a deleted group.
    const claimants = claimantsOf(group, known.formerLeaderEpoch, leaderEpoch);
    return {
      answer: { ...known, stateEpoch: at.offset, position: { ...position, pages }, claimants },
      records: [recordOf(claimMetadata(stored, at.offset, leaderEpoch))],
      // A job is removed only under a claim.
      mayUseReserve: stored !== undefined,
    };
  }
  if (request.stateEpoch !== stateEpoch) {
    return refused("FENCED_STATE_EPOCH", "the queue was reset, or another leader has claimed it");
  }
  const changed = pageRecords(request, request.position?.pages ?? []);
  return {
    answer: { ...known, stateEpoch, position: null },
    records:
      request.sequence > sequence
        ? [...changed, recordOf(`${stateEpoch}.${request.sequence}`)]
        : [],
    isDivisible: changed.length > ATOMIC_PAGES_MAX,
    mayUseReserve: request.freesSpace === true,
  };
}

/** Stores the state that a mirror has copied from its source. Like a reset, it ends any claim. */
function replaceState(
  state: GroupState,
  request: CommandOf<"queueState">["request"],
): GroupDecision<"queueState"> {
  const { groupId, leaderEpoch, partition, position, topicId } = request;
  const group = state.groups.get(groupId);
  if (group !== undefined && memberCountOf(group) > 0) {
    return refused("NON_EMPTY_GROUP", `${groupId} has members; stop them first`);
  }
  const defaults = group?.share ?? request.defaults ?? mirroredDefaults;
  const created = group === undefined ? [groupRecord(groupId, 0, defaults)] : [];
  const body = position && {
    ...queueStart(position.offset, leaderEpoch),
    progress: position.progress,
  };
  const changed = replacePages(state, request, position?.pages);
  return (
    kindProblem(state, groupId, true) ?? {
      answer: { defaults, formerLeaderEpoch: -1, stateEpoch: -1, position: null },
      records: [...created, ...changed, { kind: "offset", groupId, topicId, partition, body }],
      isDivisible: changed.length > ATOMIC_PAGES_MAX,
    }
  );
}

export function queuePartitions(
  { groups }: GroupState,
  { groupId }: CommandOf<"queuePartitions">,
): GroupDecision<"queuePartitions"> {
  const group = groups.get(groupId);
  if (group?.share === undefined) {
    return noShareGroup(groupId);
  }
  const answer = [...group.offsets].flatMap(([topicId, offsets]) =>
    Array.from(offsets, ([partition, { leaderEpoch }]) => ({
      topicId,
      partition,
      isClaimed: leaderEpoch >= 0,
    })),
  );
  return { answer };
}

export function createQueue(
  state: GroupState,
  { defaults, groupId }: CommandOf<"createQueue">,
): GroupDecision<"createQueue"> {
  if (state.groups.has(groupId)) {
    return kindProblem(state, groupId, true) ?? { answer: undefined };
  }
  if (groupId === "") {
    return EMPTY_GROUP_ID;
  }
  const refusal = freeBytes(state) < GROUP_BYTES ? MEMORY_FULL : newGroupRefusal(state);
  return refusal ?? { answer: undefined, records: [groupRecord(groupId, 0, defaults)] };
}

/** Sets start offsets of a share group without members, and forgets all attempts and delays. */
export function resetQueue(
  { groups }: GroupState,
  { defaults, groupId, partitions }: CommandOf<"resetQueue">,
): GroupDecision<"resetQueue"> {
  const group = groups.get(groupId);
  if (group !== undefined && group.share === undefined) {
    return noShareGroup(groupId);
  }
  if (group !== undefined && memberCountOf(group) > 0) {
    return refused("NON_EMPTY_GROUP", `${groupId} has members; stop them first`);
  }
  const created = group === undefined ? [groupRecord(groupId, 0, defaults)] : [];
  const records = partitions.map(({ epoch, offset, partition, topicId }): StateRecord => {
    return { kind: "offset", groupId, topicId, partition, body: queueStart(offset, epoch ?? -1) };
  });
  return { answer: undefined, records: [...created, ...records], isDivisible: true };
}
