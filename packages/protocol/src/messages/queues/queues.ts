// Queues (share groups): any number of workers take single records of a partition, and settle each.

import {
  array,
  boolean,
  bytes,
  type Infer,
  integer,
  map,
  nullable,
  oneOf,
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
import {
  groupEpoch,
  groupId,
  memberId,
  memberSettings,
  queueDefaults,
  queuePages,
} from "../groups/groups.js";

/** The most partitions of one request, which keeps its work short. */
const PARTITIONS_MAX = 20_000;

const offset = integer(0);

/** The ways to settle a record. `return` gives back one that no handler has begun. */
export const queueActions = {
  accept: 1,
  release: 2,
  reject: 3,
  renew: 4,
  return: 5,
  postpone: 6,
} as const;

/**
 * A record is a suspect after this many interruptions: deliveries that ended without an outcome.
 * These do not count as attempts, because another job may have crashed the worker.
 */
export const SUSPECT_INTERRUPTIONS = 2;

/** The most bytes of a job's progress, and of the text of its error. */
export const JOB_NOTE_BYTES_MAX = 1_024;

const noteText = nullable(text(JOB_NOTE_BYTES_MAX));

/** A worker reports this many waits of a job, so a list of that length may be cut. */
export const NOTED_WAITS_MAX = 8;

/** A call at which a job with steps waits. Steps that are tried again come first in a list. */
export const notedWait = tuple({
  name: text(256),
  kind: oneOf("step", "sleep", "waitFor", "children"),
  untilMs: nullable(safeInteger),
});

/** `[waits, failedTries]`: where a job with steps has left, and how many tries of its steps have failed. */
const stepsNote = tuple({ waits: array(notedWait, NOTED_WAITS_MAX), failedTries: count });

export type StepsNote = Infer<typeof stepsNote>;

export const queueHeartbeatRequest = /* @__PURE__ */ withOptional<"isPaused" | "keepsExpired">()(
  map({
    groupId,
    memberId,
    /** 0 to join, then that of the last response. */
    memberEpoch: groupEpoch,
    /** How long the response may wait. */
    maxWaitMs: milliseconds,
    /** Needed to join; later null. */
    settings: optional(nullable(memberSettings), null),
    /** Where a new group starts: -2 at the first record, -1 at the end, or else at this time. */
    startTimestamp: optional(integer(-2), -2),
    /** For a new group: 1 for committed records only, 0 for all. */
    isolationLevel: optional(integer(0, 1), 1),
    /** For health: the worker has paused itself, and asks for no jobs. */
    isPaused: sparse(boolean, false),
    /** The worker runs expired jobs, or makes dead letters of them. From then on, the queue keeps those like any unfinished job. */
    keepsExpired: sparse<boolean | undefined>(boolean, undefined),
  }),
);

export const queueHeartbeatResponse = map({
  memberEpoch: groupEpoch,
  /** The partitions from which the member takes records. */
  topics: array(map({ name: topicName, topicId, partitions: array(count) })),
});

export const queueFetchRequest = /* @__PURE__ */ withOptional<
  "asksAgain" | "claimsLocks" | "holdsIn" | "confirmsSuspects" | "skipsSuspects" | "ranks"
>()(
  map({
    groupId,
    memberId,
    /** The most records to lock, of all partitions. 0 only fixes the start of new partitions. */
    maxRecords: count,
    /** Only the first batch may exceed this size. */
    maxBytes: count,
    /** How long the response may wait for a record. */
    maxWaitMs: milliseconds,
    partitions: array(topicIdPartition, PARTITIONS_MAX),
    /**
     * The member renews the lock of a suspect before it begins the work, and the delivery counts
     * only from then on. A suspect is a record with two or more interruptions, and comes alone.
     */
    confirmsSuspects: sparse(boolean, false),
    /** Passes over suspects. */
    skipsSuspects: sparse(boolean, false),
    /** The rank of each of `partitions`. The lowest rank is served first. */
    ranks: sparse(array(count, PARTITIONS_MAX), []),
    /**
     * The member claims its locks after a broken connection or a change of leader. It holds no
     * records of `partitions`, except of those whose indexes are in `holdsIn`.
     */
    claimsLocks: sparse(boolean, false),
    holdsIn: sparse(array(count, PARTITIONS_MAX), []),
    /**
     * After half a second of waiting, new records end the fetch with an empty response, and the member
     * asks again. So a process that is blocked gets none.
     */
    asksAgain: sparse(boolean, false),
  }),
);

export const queueFetchResponse = /* @__PURE__ */ withOptional<"waitingRank">()(
  map({
    /** A lock ends this long after it was taken or renewed. */
    lockMs: milliseconds,
    /** The group's `share.delivery.count.limit`. */
    deliveryLimit: count,
    /** The partitions with records or an error, in the order of their batches. */
    partitions: array(
      tuple({
        topicId,
        partition: count,
        errorCode: errorNumber,
        /** The bytes of its batches, which hold exactly the locked records. */
        recordsLength: count,
        /**
         * `[first, last, attempt, interruptions]`: the locked offsets, their delivery count with this
         * delivery, and how many of their deliveries ended without an outcome.
         */
        acquired: array(
          withOptional<"interruptions">()(
            tuple({
              first: offset,
              last: offset,
              attempt: count,
              interruptions: optional(count, 0),
            }),
          ),
        ),
        errorMessage,
      }),
    ),
    /** With `ranks`: the lowest one in which records still wait; -1 for none. */
    waitingRank: sparse(int32, -1),
  }),
);

export const queueAcknowledgeRequest = /* @__PURE__ */ withOptional<"maxWaitMs" | "keepsRemoved">()(
  map({
    groupId,
    memberId,
    partitions: array(
      withOptional<"isAll" | "notes">()(
        tuple({
          topicId,
          partition: count,
          /**
           * `action`: 1 accept, 2 release after `delayMs`, 3 reject, 4 renew, 5 return without counting
           * the attempt, 6 the same after `delayMs`. `isComplete`: the work ran to its end, so the
           * acceptance also counts after the record was delivered again. In a renewal it announces
           * a dead letter, for which a removal then waits. `leaderEpoch` is that of the
           * record's batch, and `interruptions` is from its delivery: with them the member claims a
           * lock that it got from another leader, or on another connection. -1 claims nothing.
           */
          records: array(
            withOptional<"isComplete" | "leaderEpoch" | "interruptions">()(
              tuple({
                offset,
                attempt: count,
                action: integer(1, 6),
                delayMs: milliseconds,
                isComplete: optional(boolean, false),
                leaderEpoch: optional(int32, -1),
                interruptions: optional(count, 0),
              }),
            ),
          ),
          /** The member holds no other record of the partition, so a new leader stops waiting for it. */
          isAll: optional(boolean, false),
          /**
           * `[offset, progress, error, steps]`, for offsets of `records`: the job's progress as JSON, the error
           * of its failed attempt or try, and its steps. null changes nothing. The leader keeps all in memory.
           */
          notes: optional(
            array(
              withOptional<"steps">()(
                tuple({
                  offset,
                  progress: noteText,
                  error: noteText,
                  steps: sparse<StepsNote | undefined>(stepsNote, undefined),
                }),
              ),
            ),
            [],
          ),
        }),
      ),
      PARTITIONS_MAX,
    ),
    /** Ends the member's waiting fetch. */
    endsFetch: optional(boolean, false),
    /** Also releases all other locks of the member. */
    isLeaving: optional(boolean, false),
    /** If all records are renewed, the response may wait this long for a change of leader. */
    maxWaitMs: sparse(milliseconds, 0),
    /** A renewal of a removed job keeps its lock, so that the job counts towards the limits until its outcome. */
    keepsRemoved: sparse<boolean | undefined>(boolean, undefined),
  }),
);

export const queueAcknowledgeResponse = /* @__PURE__ */ withOptional<"lockMs">()(
  map({
    /** A lock ends this long after it was renewed; 0 if the broker does not say. */
    lockMs: sparse(milliseconds, 0),
    partitions: array(
      withOptional<"removed">()(
        tuple({
          topicId,
          partition: count,
          errorCode: errorNumber,
          /** The offsets whose locks the member has lost. The other records are settled durably. */
          lost: array(offset),
          errorMessage,
          /** The offsets of jobs that a user has removed. Those of renewals are also in `lost`. */
          removed: optional(array(offset), []),
        }),
      ),
    ),
  }),
);

export const createQueueRequest = map({
  groupId,
  topicId,
  /** null, to the group's coordinator: the group, and all partitions. Else partitions that this node leads. */
  partitions: optional(nullable(array(count, PARTITIONS_MAX)), null),
});

export const createQueueResponse = map({});

export const describeQueueRequest = /* @__PURE__ */ withOptional<"withActivity">()(
  map({
    groupId,
    /**
     * null, to the group's coordinator: all that the group has started. Else partitions that this
     * node leads.
     */
    partitions: optional(nullable(array(topicIdPartition, PARTITIONS_MAX)), null),
    /** The response has `activity` and `waits`. */
    withActivity: sparse<boolean | undefined>(boolean, undefined),
  }),
);

/** How a queue's jobs have fared in a partition, since its leader was elected. */
export const queueActivity = map({
  /** The time since the last job has succeeded; null if none has. */
  succeededAgoMs: nullable(integer(0)),
  /** For how long attempts have failed or waited for their retries, without a success. 0 without unfinished jobs. */
  retryingForMs: integer(0),
  /** The running time of the oldest running job; 0 for none. */
  longestRunMs: integer(0),
  /** The attempts that ended in each minute of the last hour. Minutes count from 1970. */
  minutes: array(tuple({ minute: safeInteger, succeeded: offset, failed: offset })),
  /** The times since the last three failed attempts. */
  failedAgoMs: optional(array(integer(0), 3), []),
});

/** Why jobs of a partition do not finish. A reader ignores the reasons that it does not know. */
const queueWait = tuple({ reason: text(32), forMs: integer(0) });

export const describeQueueResponse = map({
  partitions: array(
    withOptional<"unreadWaiting" | "suspended" | "unreported" | "activity" | "waits">()(
      map({
        topic: topicName,
        topicId,
        partition: count,
        errorCode: errorNumber,
        errorMessage,
        /** All records before it are finished; -1 if the group has not started here. */
        startOffset: safeInteger,
        /** Records that a worker could take. */
        waiting: offset,
        /** Records that workers have locked. */
        running: count,
        /** Released records whose delay is not over. */
        delayed: count,
        /** The timestamp of the oldest unfinished record; -1 for none. */
        oldestTimestamp: safeInteger,
        /** Whether the partition is at its limit of unfinished records, and hands out no new one. */
        isFull: boolean,
        /** The offsets in `waiting` that were not read, and may have no job. */
        unreadWaiting: sparse<number | undefined>(integer(0), undefined),
        /** In a queue with steps: the jobs in `delayed` that wait for a notification, a time or their children. */
        suspended: sparse<number | undefined>(count, undefined),
        /** The other jobs in `delayed` that may be suspended, because no worker has reported them to this leader. */
        unreported: sparse<number | undefined>(count, undefined),
        /** With `withActivity`, if a worker has used the partition lately. */
        activity: sparse<Infer<typeof queueActivity> | undefined>(queueActivity, undefined),
        /** With `withActivity`. A leader states those of its jobs, and the coordinator adds those of the workers. */
        waits: sparse<readonly Infer<typeof queueWait>[] | undefined>(array(queueWait), undefined),
      }),
    ),
  ),
});

/**
 * The progress of a partition with parked jobs, which pages hold. The other fields of its
 * `queue-progress` are empty, so a reader without the pages delivers all records from the offset on.
 */
export const pagedProgress = map({
  /** The first unfinished offset that is not parked. */
  offset,
  /** The `queue-progress` from `offset` on, in which the parked jobs count as finished. */
  progress: nullable(bytes(65536)),
  /** The finished records beyond the position's offset. */
  finished: offset,
  /** The sum of each page's murmur2 times (2 * number + 1), plus the jobs that are held back, modulo 2^32. */
  checksum: offset,
  /** The time at `atMs` on the clock of the pages' due times. */
  timeMs: offset,
});

/**
 * The unfinished records of a queue's partition, beyond its start offset. It extends
 * `offset-progress`.
 */
export const queueProgress = /* @__PURE__ */ withOptional<
  "failures" | "paged" | "recent" | "removals"
>()(
  map({
    /** As in `offset-progress`. */
    done: array(tuple({ open: count, done: offset })),
    /**
     * `[length, attempts, delayMs, interruptions]`, for all open records in order: the next `length`
     * of them were delivered `attempts` times, of which `interruptions` ended without an outcome.
     * They are due `delayMs` after `atMs`.
     */
    tried: optional(
      array(
        tuple({
          length: count,
          attempts: count,
          delayMs: milliseconds,
          interruptions: optional(count, 0),
        }),
      ),
      [],
    ),
    atMs: optional(safeInteger, 0),
    /** A finished record at or behind this offset is done, unless `failed` has it; -1: unknown. */
    outcomesFrom: sparse(safeInteger, -1),
    /**
     * `[gap, length, attempts]`, from `outcomesFrom` on: after `gap` other offsets, `length` records
     * failed in their delivery number `attempts`.
     */
    failed: sparse(array(tuple({ gap: offset, length: offset, attempts: count })), []),
    paged: sparse<Infer<typeof pagedProgress> | undefined>(pagedProgress, undefined),
    /** The checksum of the pages that list removed jobs, formed like that of `paged`; -1 for none. */
    removals: sparse(safeInteger, -1),
    /** `[from, next, atMs]`: the records that ended in the last hour lie at or behind `from`. `next` was the first unfinished offset at `atMs`, and becomes `from` an hour later. */
    recent: sparse(nullable(tuple({ from: offset, next: offset, atMs: safeInteger })), null),
    /** `[from, checksum]`: the pages of failed jobs have every failure from this offset on. */
    failures: sparse(nullable(tuple({ from: offset, checksum: offset })), null),
  }),
);

const queuePosition = /* @__PURE__ */ withOptional<"pages">()(
  map({
    offset,
    /** One `queue-progress` as CBOR. */
    progress: nullable(bytes(65536)),
    /** All pages. In a write only the changed ones, and an empty one is deleted. */
    pages: queuePages,
  }),
);

export const queueStateSteps = { read: 0, claim: 1, write: 2, replace: 3 } as const;

/** A partition's leader reads or writes a queue's durable state at the group's coordinator. */
export const queueStateRequest = /* @__PURE__ */ withOptional<
  "defaults" | "withPages" | "freesSpace"
>()(
  map({
    groupId,
    topicId,
    partition: count,
    /** 0 reads. 1 claims the state under a new state epoch. 2 writes it. 3 is a mirror's copy. */
    step: integer(0, 3),
    leaderEpoch: int32,
    /** For a write: that of the claim. */
    stateEpoch: safeInteger,
    /** For a write: a number that rises with each write of a state epoch. */
    sequence: offset,
    /** The state to write. A claim uses it if the partition has none yet. */
    position: nullable(queuePosition),
    /** For a mirror's copy that creates the group: its settings at the source. */
    defaults: sparse<Infer<typeof queueDefaults> | undefined>(queueDefaults, undefined),
    /** For a read: the response has the pages, as that of a claim does. */
    withPages: sparse(boolean, false),
    /** For a write: it lets retention go on, so it may use the reserve of a full disk. */
    freesSpace: sparse(boolean, false),
  }),
);

export const queueStateResponse = /* @__PURE__ */ withOptional<
  "claimants" | "arePagesFull" | "readsTopic" | "positionEpoch"
>()(
  map({
    defaults: queueDefaults,
    /** -1 while no leader has claimed the state. */
    stateEpoch: safeInteger,
    /** The epoch of the leader that had the state before this request; -1 for none. */
    formerLeaderEpoch: int32,
    /** null: the group has not started here, or this was a write. */
    position: nullable(queuePosition),
    /** The group's pages have reached their limit, so no more jobs may be parked. */
    arePagesFull: sparse(boolean, false),
    /** For a claim after another leader's: the members that will claim their running jobs. */
    claimants: sparse(array(memberId), []),
    /** Without a position: the group has started in another partition of the topic. */
    readsTopic: sparse(boolean, false),
    /** The epoch of the leader that wrote the position, if that is not `formerLeaderEpoch`; -1 for none. */
    positionEpoch: sparse<number | undefined>(int32, undefined),
  }),
);
