// The reports of brokers about their disks and their links, and the fault that the controller finds.

import {
  array,
  boolean,
  type Infer,
  integer,
  map,
  oneOf,
  sparse,
  text,
  tuple,
  withOptional,
} from "../../schema.js";
import { int32, safeInteger, topicId } from "../fields.js";

const BROKERS_MAX = 10_000;
const durationMs = integer(0);

export const DISK_ERROR_BYTES_MAX = 32;
const diskError = sparse<string | undefined>(text(DISK_ERROR_BYTES_MAX), undefined);

export const diskCondition = /* @__PURE__ */ withOptional<"error" | "isFull" | "isInDoubt">()(
  map({
    /** The age of the oldest operation that has not ended; 0 without one. */
    pendingMs: durationMs,
    /** The longest operation of the last few seconds, ended or not. */
    longestMs: durationMs,
    /** The mean duration of the latest syncs, or of other operations if those are slow; 0 if the disk has been idle. */
    syncMs: durationMs,
    /** The time for which most operations of one kind have been slow; 0 if they are quick. */
    slowForMs: durationMs,
    /** An operation has been slow or has failed, and the disk has not passed a test since. */
    isInDoubt: sparse<boolean | undefined>(boolean, undefined),
    /** The error with which the disk fails its tests, such as `EIO` or `STORAGE_FULL`. */
    error: diskError,
    /** Whether the disk lacks the space for records. Absent if the sender reports that by a command. */
    isFull: sparse<boolean | undefined>(boolean, undefined),
  }),
);
export type DiskCondition = Infer<typeof diskCondition>;

/** `doubtful`: the other broker is new or has been silent, but not yet for too long. */
const linkState = oneOf("reached", "doubtful", "unreached");
export type LinkState = Infer<typeof linkState>;

const brokerRoom = map({
  /** The most replicas that the sender can hold, with those that it has. */
  replicasMax: integer(0),
  /** The resource that sets `replicasMax`. */
  bound: oneOf("files", "memory"),
  /** The sender's memory takes nothing more that is stored. */
  isMemoryFull: boolean,
});
export type BrokerRoom = Infer<typeof brokerRoom>;

export const brokerCondition = /* @__PURE__ */ withOptional<"room" | "wasFrozen">()(
  map({
    disk: diskCondition,
    /** Whether the sender reaches each other broker. */
    links: array(tuple({ nodeId: int32, brokerEpoch: safeInteger, state: linkState }), BROKERS_MAX),
    /** The sender's process did not run until a moment ago, so it could not respond to others. */
    wasFrozen: sparse(boolean, false),
    /** Absent if the sender knows no limit of its process. */
    room: sparse<BrokerRoom | undefined>(brokerRoom, undefined),
  }),
);
export type BrokerCondition = Infer<typeof brokerCondition>;

export const brokerFault = /* @__PURE__ */ withOptional<"error">()(
  map({
    /** `recovering`: the fault has ended, and the broker is a follower until it has proved steady. */
    kind: oneOf("stalled-disk", "slow-disk", "unreachable", "broken-link", "recovering"),
    /** The brokers at the other end of the links that fail. */
    peers: array(int32, BROKERS_MAX),
    /** The error with which a `stalled-disk` ends its operations; absent if they hang. */
    error: diskError,
  }),
);
export type BrokerFault = Infer<typeof brokerFault>;

const machineTime = sparse<number | undefined>(safeInteger, undefined);

export const probeBrokerRequest = /* @__PURE__ */ withOptional<"timeMs">()(
  map({
    /** The sender. */
    nodeId: int32,
    /** The sender's disk. */
    disk: diskCondition,
    /** The clock of the sender's machine. The receiver probes in return if that is news. */
    timeMs: machineTime,
  }),
);

export const probeBrokerResponse = /* @__PURE__ */ withOptional<"timeMs">()(
  map({
    /** The receiver's disk. */
    disk: diskCondition,
    /** A controller responds to the receiver's heartbeats. */
    hasController: boolean,
    /** The clock of the receiver's machine. */
    timeMs: machineTime,
  }),
);

export const leaderEpochsRequest = map({ topicIds: array(topicId) });

export const leaderEpochsResponse = map({
  /** The topics that the receiver knows, each with the leader epoch of every partition. */
  topics: array(tuple({ topicId, epochs: array(int32) })),
  /** The receiver has a controller, and no fault keeps it from following the metadata. */
  isCurrent: boolean,
});
