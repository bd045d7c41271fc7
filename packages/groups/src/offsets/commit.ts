// Commits of offsets. A member commits for partitions that are its own; while the group has no
// members, every client may commit for all.

import { errorCode, errorName, progressAfterMove } from "@millrace/protocol";
import { classicCommitProblem } from "../classic/requests.js";
import {
  type AnswerOf,
  type CommandOf,
  type GroupDecision,
  type Refusal,
  refused,
} from "../command.js";
import { connectionProblem, kindProblem, membershipOf } from "../members/membership.js";
import { PartitionMap } from "../partitions.js";
import { pagesOf, replacePages } from "../queues/queue-pages.js";
import { queueStart } from "../queues/queue-state.js";
import { EMPTY_GROUP_ID, newGroupRefusal } from "../refusals.js";
import { groupRecord, type StateRecord } from "../state/apply.js";
import { dated } from "../state/dated-offset.js";
import {
  type ClientInfo,
  type GroupState,
  type Holding,
  memberCountOf,
} from "../state/group-state.js";
import { freeBytes, GROUP_BYTES, sizeOfOffset } from "../state/size.js";
import { withStoredMarks } from "./letter-marks.js";
import { kindOf, positionEpochOf, type StoredPosition } from "./position-epoch.js";

type Request = CommandOf<"commit">["request"];
type Committed = Request["partitions"][number];

/** Each partition succeeds or fails alone, so a commit of any size can be stored. */
export function commit(
  state: GroupState,
  { client, request }: CommandOf<"commit">,
): GroupDecision<"commit"> {
  const decision = decideCommit(state, request, { client });
  return "error" in decision ? decision : { ...decision, isDivisible: true };
}

/** A late request is harmless on any connection, because a transaction ends once. */
export function commitAll(
  state: GroupState,
  { request }: CommandOf<"commitAll">,
): GroupDecision<"commitAll"> {
  const decision = decideCommit(state, request);
  if ("error" in decision) {
    return decision;
  }
  const refusal = decision.answer.partitions.find((each) => each.errorCode !== 0);
  return refusal === undefined
    ? { answer: undefined, records: decision.records }
    : refused(errorName(refusal.errorCode), refusal.errorMessage ?? "");
}

export function decideCommit(
  state: GroupState,
  request: Request,
  {
    client,
    isInTransaction = false,
  }: {
    readonly client?: ClientInfo;
    /**
     * Older clients of Kafka do not say which member they are: their transactional id keeps others
     * out.
     */
    readonly isInTransaction?: boolean;
  } = {},
): Outcome | Refusal {
  const { groupId, memberId } = request;
  const group = state.groups.get(groupId);
  // A native commit from outside the group resets a queue. All other commits are consumers'.
  const mayReset = memberId === null && client !== undefined && client.keepsSessions !== true;
  const wrongKind = mayReset ? undefined : kindProblem(state, groupId, false);
  if (wrongKind !== undefined) {
    return wrongKind;
  }
  if (memberId === null) {
    if (groupId === "") {
      return EMPTY_GROUP_ID;
    }
    const memberCount = group === undefined ? 0 : memberCountOf(group);
    return memberCount > 0 && !isInTransaction
      ? refused(
          "NON_EMPTY_GROUP",
          `${groupId} has members (${memberCount}), and only they commit; stop them first`,
        )
      : committed(state, request, () => undefined);
  }
  if (group !== undefined && group.classicMembers.size > 0) {
    // All entries have the member's generation.
    const { instanceId = null, partitions } = request;
    const generationId = partitions[0]?.epoch ?? group.epoch;
    return (
      classicCommitProblem(
        state,
        { groupId, generationId, memberId, instanceId },
        isInTransaction,
      ) ?? committed(state, request, () => undefined)
    );
  }
  const membership = membershipOf(state, { groupId, memberId });
  if (membership === undefined) {
    return refused(
      "UNKNOWN_MEMBER_ID",
      `${groupId} does not know ${memberId} any more; join again`,
    );
  }
  return (
    (client && connectionProblem(membership, client)) ??
    committed(state, request, ownerProblem(membership.holding))
  );
}

/** Says of a partition why the member may not commit for it. */
function ownerProblem({
  epoch,
  partitions,
  releasing,
}: Holding): (entry: Committed) => Refusal | undefined {
  const since = new PartitionMap<number>();
  for (const list of [...partitions, ...releasing]) {
    since.setAll(list, list.epoch);
  }
  return ({ topicId, partition, epoch: claimed }) => {
    const owned = since.get(topicId, partition);
    // Members of other protocols name their own epoch, which may be later than that of the
    // partition.
    return owned !== undefined && owned <= claimed && claimed <= epoch
      ? undefined
      : refused(
          "FENCED_MEMBER_EPOCH",
          `partition ${partition} of ${topicId} is not the member's, or not since epoch ${claimed}`,
        );
  };
}

type Outcome = { readonly answer: AnswerOf<"commit">; readonly records: readonly StateRecord[] };

/** Each partition succeeds or fails alone. */
function committed(
  state: GroupState,
  request: Request,
  ownerProblemOf: (entry: Committed) => Refusal | undefined,
): Outcome {
  const { groupId, history, partitions } = request;
  const room = roomFor(state, groupId);
  const results = partitions.map((given) => {
    const stored =
      request.memberId === null && !request.isCopy ? storedAt(state, request, given) : undefined;
    const entry = withStoredMarks(request, stored, withKeptProgress(request, stored, given));
    if ("error" in entry) {
      return { entry: given, stored, problem: entry };
    }
    const problem = ownerProblemOf(entry) ?? metadataProblem(state, entry) ?? room(entry);
    return { entry, stored, problem };
  });
  const isQueue = state.groups.get(groupId)?.share !== undefined;
  const records = results
    .filter(({ problem }) => problem === undefined)
    .flatMap(({ entry, stored }): StateRecord[] => {
      const { topicId, partition, offset } = entry;
      const place = { groupId, topicId, partition };
      const positionEpoch = history?.stampOf(entry);
      if (!isQueue) {
        return [
          { kind: "offset", ...place, body: dated(entry, positionEpoch ?? "in leaderEpoch") },
        ];
      }
      // A queue that is moved forward keeps the state of the jobs beyond its new offset.
      const from = stored && (history?.fit(stored) ?? stored);
      const kept = from && offset > from.offset ? history?.queueFrom?.(from, offset) : undefined;
      const start = queueStart(kept?.offset ?? offset, positionEpoch ?? -1);
      const body = { ...start, progress: kept?.progress ?? null };
      // Pages without any progress are deleted with their offset's record.
      const pages = kept?.progress ? replacePages(state, place, kept.pages) : [];
      return [...pages, { kind: "offset", ...place, body }];
    });
  const isNew = records.length > 0 && !state.groups.has(groupId);
  return {
    answer: {
      partitions: results.map(({ entry: { topicId, partition }, problem }) => ({
        topicId,
        partition,
        errorCode: errorCode(problem?.error ?? "NONE"),
        errorMessage: problem?.message ?? null,
      })),
    },
    records: isNew ? [groupRecord(groupId, 0), ...records] : records,
  };
}

function storedAt(
  state: GroupState,
  { groupId }: Request,
  { partition, topicId }: Committed,
): StoredPosition | undefined {
  const group = state.groups.get(groupId);
  const stored = group?.offsets.get(topicId)?.get(partition);
  if (group === undefined || stored === undefined) {
    return undefined;
  }
  const kind = kindOf(group);
  const pages = pagesOf(state, { groupId, topicId, partition });
  return { ...stored, ...kind, topicId, partition, pages, epoch: positionEpochOf(stored, kind) };
}

/** Kafka's tools and older clients move a group forward without its progress. */
function withKeptProgress(
  { history }: Request,
  stored: StoredPosition | undefined,
  entry: Committed,
): Committed {
  return entry.progress === null && stored?.progress && !stored.isQueue
    ? { ...entry, progress: progressAfterMove(history?.fit(stored) ?? stored, entry.offset) }
    : entry;
}

function metadataProblem({ config }: GroupState, { metadata }: Committed): Refusal | undefined {
  const length = metadata?.length ?? 0;
  const max = config.offsetMetadataMaxBytes;
  return length > max
    ? refused(
        "OFFSET_METADATA_TOO_LARGE",
        `the metadata has ${length} characters; offset.metadata.max.bytes allows ${max}`,
      )
    : undefined;
}

/**
 * Refuses what would fill the coordinator's memory. A commit that takes no more than the one before
 * always fits. Groups without members may fill half, so that a client that invents groups cannot
 * keep others from joining.
 */
function roomFor(state: GroupState, groupId: string): (entry: Committed) => Refusal | undefined {
  const group = state.groups.get(groupId);
  const hasMembers = group !== undefined && memberCountOf(group) > 0;
  const reservedBytes = hasMembers ? 0 : state.config.stateBytesMax / 2;
  let left = freeBytes(state) - reservedBytes - (group === undefined ? GROUP_BYTES : 0);
  const refusal = group === undefined ? newGroupRefusal(state) : undefined;
  if (refusal !== undefined) {
    return () => refusal;
  }
  return (entry) => {
    const before = group?.offsets.get(entry.topicId)?.get(entry.partition);
    const growth = sizeOfOffset(entry) - (before === undefined ? 0 : sizeOfOffset(before));
    if (growth > 0 && growth > left) {
      return refused(
        "THROTTLING_QUOTA_EXCEEDED",
        "the groups of this coordinator fill the memory that they may take; delete some, or commit less metadata",
      );
    }
    left -= growth;
    return undefined;
  };
}
