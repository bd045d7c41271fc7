// Consumer groups: membership (KIP-848's shape over a long poll), committed offsets, and what operators ask.

import { NAMES_MAX } from "../../limits.js";
import {
  array,
  boolean,
  bytes,
  type Infer,
  integer,
  map,
  nullable,
  optional,
  sparse,
  text,
  tuple,
  withOptional,
} from "../../schema.js";
import {
  count,
  errorMessage,
  errorNumber,
  int32,
  milliseconds,
  safeInteger,
  topicId,
  topicIdPartition,
  topicName,
} from "../fields.js";
import { stamp } from "../records/history.js";

export const GROUP_ID_LENGTH_MAX = 249;
/** 1 to 249 characters. */
export const groupId = text(GROUP_ID_LENGTH_MAX);
/** Chosen by the member at random (a UUID) when it joins for the first time. */
export const memberId = text(249);
/** `group.instance.id`; null: none. */
export const instanceId = nullable(text(249));
/** Counts the changes of a group: of its members, of their topics, and of who has which partition. */
export const groupEpoch = integer(0, 0x7fffffff);

/** `[topicId, partitions]` */
export const topicPartitions = tuple({ topicId, partitions: array(count) });

/** `[topicId, epoch, partitions]`; `epoch`: since which the member has them. Each commit repeats it. */
export const ownedPartitions = tuple({ topicId, epoch: groupEpoch, partitions: array(count) });

/** A member's subscription and settings. */
export const memberSettings = /* @__PURE__ */ withOptional<"claimsLocks">()(
  map({
    /** Read these, as soon as they exist, and those that match `pattern`. */
    topics: array(topicName, 10_000),
    /** `*` stands for any characters, `?` for one; internal topics never match. null: none. */
    pattern: optional(nullable(text(249)), null),
    /** `group.instance.id`: a name that outlives restarts, and with it the member's partitions; null: none. */
    instanceId: optional(instanceId, null),
    /** "uniform", "range" or "roundrobin"; null: no preference. The group uses what most members ask for. */
    assignor: optional(nullable(text(64)), null),
    /** Without a request for this long the member is removed; 0: the broker's default. */
    sessionTimeoutMs: optional(milliseconds, 0),
    /** How long the member may take to give up a partition before it is taken away, at most 1,800,000; 0: the broker's default. */
    rebalanceTimeoutMs: optional(milliseconds, 0),
    /** A queue's worker that claims its running jobs at a new leader, which therefore waits for it. */
    claimsLocks: sparse<boolean | undefined>(boolean, undefined),
  }),
);

/** Which nodes coordinate these groups. */
export const findCoordinatorRequest = map({ groupIds: array(groupId, NAMES_MAX) });

export const findCoordinatorResponse = map({
  coordinators: array(
    map({
      groupId,
      /** -1 with an error. */
      nodeId: int32,
      /** Where clients reach the node; "" with an error. */
      url: text(2048),
      errorCode: errorNumber,
      errorMessage,
    }),
  ),
});

/** A partition that its member has paused, or in which a handler or a loop's body has run for long. */
const heldPartition = tuple({
  topicId,
  partition: count,
  isPaused: boolean,
  /** For how long the handler or body has been at work; 0 if none is. */
  busyMs: integer(0),
  /** The record that it works on; -1 for a list, or for none. */
  offset: safeInteger,
});

/** Why a member does not finish pending records of a partition. */
const memberWait = tuple({
  topicId,
  partition: count,
  /** Such as "retrying" or "gathering". A reader ignores the reasons that it does not know. */
  reason: text(32),
  /** For how long that has been so. */
  forMs: integer(0),
  /** The record that has failed or is being handled alone; -1 for a list, or for none. */
  offset: safeInteger,
  /** The failed attempts at that record or list. */
  attempts: count,
});

export const consumerGroupHeartbeatRequest = /* @__PURE__ */ withOptional<"held" | "waits">()(
  map({
    groupId,
    memberId,
    /** 0 to join, then that of the last response. */
    memberEpoch: groupEpoch,
    /**
     * All that the member has at this moment, including what it is still giving up. A partition that
     * it was told to release and omits here goes to another member.
     */
    partitions: array(topicPartitions),
    /** How long the response may wait for news; 0: not at all. */
    maxWaitMs: milliseconds,
    /** Needed to join; later null: as before. */
    settings: optional(nullable(memberSettings), null),
    /** For health, until the member states its `waits`. */
    held: sparse<readonly Infer<typeof heldPartition>[] | undefined>(
      array(heldPartition),
      undefined,
    ),
    /** For health: all waits that have lasted for some seconds. Without the field, health guesses them. */
    waits: sparse<readonly Infer<typeof memberWait>[] | undefined>(array(memberWait), undefined),
  }),
);

export const consumerGroupHeartbeatResponse = map({
  memberEpoch: groupEpoch,
  /** All that the member shall work on. It gives up whatever else it has. */
  partitions: array(ownedPartitions),
  /** How long the member keeps its partitions after its connection is lost. */
  graceMs: milliseconds,
  /** And how long when it is silent on a connection that stands, from its last request on. */
  sessionTimeoutMs: optional(milliseconds, 30_000),
});

export const leaveGroupRequest = map({
  groupId,
  /** Each named by its member id, or else by its instance id. */
  members: array(
    map({ memberId: nullable(memberId), instanceId: optional(instanceId, null) }),
    NAMES_MAX,
  ),
  /**
   * A member with an instance id is about to restart: its partitions wait for it until its session
   * ends. Members without one always leave permanently.
   */
  isRestarting: optional(boolean, false),
});

export const leaveGroupResponse = map({
  members: array(
    map({
      memberId: nullable(memberId),
      instanceId: optional(instanceId, null),
      errorCode: errorNumber,
      errorMessage,
    }),
  ),
});

/**
 * A consumer's progress in a partition beyond its committed offset. It travels and is stored as a
 * byte string that holds this as one CBOR item.
 */
export const offsetProgress = /* @__PURE__ */ withOptional<
  "firstPass" | "isList" | "leaderEpoch"
>()(
  map({
    /**
     * `[open, done]`: behind the committed offset, or behind the pair before, come `open` records that are not
     * processed, then `done` records that are.
     */
    done: array(tuple({ open: count, done: count })),
    /** `[distance, attempts]`: how often the record at committed offset + `distance` was tried without success. */
    attempts: optional(array(tuple({ distance: count, attempts: count })), []),
    /** Whether the first count of `attempts` is that of a list which begins at its record. Absent: unknown. */
    isList: sparse<boolean | undefined>(boolean, undefined),
    /** True while a member is at work. A successor that finds it true follows a member that vanished. */
    isRunning: optional(boolean, false),
    /**
     * The leader epoch of the last record in `done` or `attempts`. A record of a later epoch has taken the
     * offset of a lost one. It counts only in a commit that has a leader epoch. Absent: unknown.
     */
    leaderEpoch: sparse<number | undefined>(int32, undefined),
    /** `[offset, leaderEpoch]`: how far the group had read before it was moved back. */
    firstPass: sparse<{ readonly offset: number; readonly leaderEpoch: number } | undefined>(
      tuple({ offset: integer(0), leaderEpoch: int32 }),
      undefined,
    ),
  }),
);

export const offsetProgressBytes = optional(nullable(bytes(65536)), null);

export const offsetCommitRequest = /* @__PURE__ */ withOptional<"isOwn">()(
  map({
    groupId,
    /** null: not a member. That is refused while the group has members. */
    memberId: nullable(memberId),
    /** Each partition at most once. */
    partitions: array(
      tuple({
        topicId,
        partition: count,
        /** Since which the member has the partition; -1 without a member. */
        epoch: integer(-1, 0x7fffffff),
        /** The offset of the next record to process. */
        offset: integer(0),
        /** The leader epoch of the last processed record; -1 if unknown (KIP-320). */
        leaderEpoch: optional(int32, -1),
        /** The user's own, at most `offset.metadata.max.bytes`. */
        metadata: optional(nullable(text()), null),
        /** The member's progress beyond the offset: one `offset-progress` as CBOR; null for none. */
        progress: offsetProgressBytes,
      }),
    ),
    /** From a node: the offsets are its own, and no copy of another cluster's. */
    isOwn: sparse<boolean | undefined>(boolean, undefined),
  }),
);

export const offsetCommitResponse = map({
  partitions: array(tuple({ topicId, partition: count, errorCode: errorNumber, errorMessage })),
});

export const offsetFetchRequest = /* @__PURE__ */ withOptional<
  "withEndedHolds" | "withStandstills"
>()(
  map({
    groupId,
    /** null: every partition with a committed offset. */
    partitions: nullable(array(topicIdPartition)),
    /**
     * For a member that goes on there: the response has `progress`, too. An offset that a transaction of a client of Kafka is about to
     * commit is refused with `UNSTABLE_OFFSET_COMMIT`.
     */
    withProgress: optional(boolean, false),
    /** The response has `endedHolds`. */
    withEndedHolds: sparse<boolean | undefined>(boolean, undefined),
    /** The response has `standstills`. */
    withStandstills: sparse<boolean | undefined>(boolean, undefined),
  }),
);

/**
 * The settings that a share group takes from its first member. Group configurations override them.
 */
export const queueDefaults = map({
  /** Where a partition starts: -2 at its first record, -1 at its end, or else at this time. */
  startTimestamp: integer(-2),
  /** 1 for committed records only, 0 for all. */
  isolationLevel: integer(0, 1),
  /**
   * `[topicId, partitions]`: the start holds for these, and newer ones start at their first record.
   * null: it holds for all.
   */
  startOnlyFor: optional(nullable(array(tuple({ topicId, partitions: count }))), null),
});

/** `[number, jobs]`: the parked jobs among 256 offsets of a queue's partition. From the number 2^45 on: removed jobs. From 2^46 on: failed jobs. */
export const queuePage = tuple({ number: integer(0), jobs: bytes(2048) });
export type QueuePage = Infer<typeof queuePage>;
/** The pages that belong to a `queue-progress` with the field `paged`, `removals` or `failures`. */
export const queuePages = sparse<readonly QueuePage[] | undefined>(
  array(queuePage, 200_000),
  undefined,
);

const standstill = /* @__PURE__ */ withOptional<"isList">()(
  tuple({
    topicId,
    partition: count,
    /** The first commit of the present offset. */
    sinceMs: safeInteger,
    /** The first record that was tried without success; -1 if the consumer has committed no attempts. */
    failedOffset: safeInteger,
    /** The attempts at that record. */
    attempts: count,
    /** Whether they were attempts at a list which begins at that record. Absent: unknown. */
    isList: sparse<boolean | undefined>(boolean, undefined),
  }),
);

const statedWaits = tuple({
  waits: array(memberWait),
  /** The time since the heartbeat that has stated them. */
  ageMs: integer(0),
  /** The time since the first such heartbeat to this coordinator. */
  memberForMs: integer(0),
});

const memberReport = /* @__PURE__ */ withOptional<"stated">()(
  tuple({
    memberId,
    held: array(heldPartition),
    /** Absent if the member states no waits. */
    stated: sparse<Infer<typeof statedWaits> | undefined>(statedWaits, undefined),
  }),
);

const endedHold = tuple({
  /** null: the group's offsets have expired in all topics. */
  topicId: nullable(topicId),
  /** The loss, and the command by which the group goes on. */
  message: text(),
  /** The group has missed nothing but tombstones. */
  isOfTombstones: boolean,
});

/** A position as it was committed, in the form that `checkPositions` takes. */
const committedPosition = tuple({
  topicId,
  partition: count,
  offset: integer(0),
  /** The leader epoch after which the position knows no record. */
  leaderEpoch: int32,
  stamp,
  /** The log has lost records that the position knows, so the entry in `partitions` differs. */
  hasLoss: boolean,
});

export const offsetFetchResponse = /* @__PURE__ */ withOptional<
  "endedHolds" | "queueDefaults" | "standstills" | "reports" | "committed"
>()(
  map({
    /** With `withEndedHolds`: the topics in which retention has stopped waiting for the group. */
    endedHolds: sparse<readonly Infer<typeof endedHold>[] | undefined>(array(endedHold), undefined),
    /** Without the records that their logs have lost. A member checks the epoch of a member's commit itself. */
    partitions: array(
      withOptional<"pages">()(
        tuple({
          topicId,
          partition: count,
          errorCode: errorNumber,
          /** The offset of the next record to process; -1 if none is committed. */
          offset: safeInteger,
          leaderEpoch: int32,
          metadata: nullable(text()),
          /** When it was committed; -1: never. */
          committedAtMs: safeInteger,
          /** null: none committed, or not asked for. */
          progress: offsetProgressBytes,
          errorMessage,
          /** The parked jobs of a queue, with `withProgress`. */
          pages: queuePages,
        }),
      ),
    ),
    /** The positions that a loss has changed. A member also gets those whose epoch the coordinator has added. */
    committed: sparse<readonly Infer<typeof committedPosition>[] | undefined>(
      array(committedPosition),
      undefined,
    ),
    /** Only for a share group, and only with `withProgress`. */
    queueDefaults: sparse<Infer<typeof queueDefaults> | undefined>(queueDefaults, undefined),
    /** With `withStandstills`: how long each committed offset has stayed the same. A share group has none. */
    standstills: sparse<readonly Infer<typeof standstill>[] | undefined>(
      array(standstill),
      undefined,
    ),
    /** With `withStandstills`: what the members have said in their last heartbeats. */
    reports: sparse<readonly Infer<typeof memberReport>[] | undefined>(
      array(memberReport),
      undefined,
    ),
  }),
);

/** "empty", "assigning" (members changed), "reconciling" (partitions move) or "stable". */
export const groupState = text(64);

export const listGroupsRequest = map({});

export const listGroupsResponse = map({
  /** Those that this broker coordinates; other brokers have others. */
  groups: array(
    tuple({
      groupId,
      /** "consumer", or "classic" for members that speak Kafka's older protocol. */
      type: text(64),
      state: groupState,
      memberCount: count,
    }),
  ),
});

export const consumerGroupDescribeRequest = map({ groupIds: array(groupId, NAMES_MAX) });

export const groupMemberDescription = /* @__PURE__ */ withOptional<"lastHeartbeat">()(
  map({
    memberId,
    /** The name that the user gave the client; null: none, or not heard yet by this coordinator. */
    clientId: nullable(text(249)),
    /** Where its last request came from; null: not heard yet by this coordinator. */
    clientHost: nullable(text(249)),
    /** Whether its connection stands. */
    isConnected: boolean,
    memberEpoch: groupEpoch,
    settings: memberSettings,
    /** The member's current partitions, including those that it is releasing. */
    partitions: array(topicPartitions),
    /** The member's target assignment. */
    target: array(topicPartitions),
    /** A number that changes with each of the member's heartbeats. */
    lastHeartbeat: sparse<number | undefined>(safeInteger, undefined),
  }),
);

export const consumerGroupDescribeResponse = map({
  groups: array(
    map({
      groupId,
      errorCode: errorNumber,
      errorMessage,
      type: text(64),
      state: groupState,
      epoch: groupEpoch,
      assignor: text(64),
      members: array(groupMemberDescription),
    }),
  ),
});

export const deleteGroupsRequest = /* @__PURE__ */ withOptional<"keepTopic">()(
  map({
    groupIds: array(groupId, NAMES_MAX),
    /** True also deletes the group of a defined queue whose topic exists. */
    keepTopic: sparse<boolean | undefined>(boolean, undefined),
  }),
);

export const deleteGroupsResponse = map({
  groups: array(map({ groupId, errorCode: errorNumber, errorMessage })),
});

export const deleteGroupOffsetsRequest = map({ groupId, topic: topicName });

export const deleteGroupOffsetsResponse = map({});
