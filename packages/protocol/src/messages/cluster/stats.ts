// The statistics of a running node: current and past traffic, by topic and by client. Each node
// answers for itself.

import {
  array,
  boolean,
  type Infer,
  map,
  nullable,
  optional,
  sparse,
  text,
  tuple,
  uuid,
  withOptional,
} from "../../schema.js";
import { count, int32, safeInteger } from "../fields.js";
import { holdFields } from "./holds.js";

export const describeStatsRequest = map({
  /** The newest points of each series, at most this many; 0: none. */
  points: optional(count, 0),
  /** Between two points: 1 (the last 5 minutes are kept), 10 (an hour) or 60 (a day). */
  intervalSeconds: optional(count, 1),
  clients: optional(boolean, false),
  groups: optional(boolean, false),
  topics: optional(boolean, false),
});

/** `[name, values]`, oldest first; -1: the node did not run then. Names that end in `Us` count microseconds. */
export const statsSeries = tuple({ name: text(64), values: array(safeInteger) });

export const clientStats = tuple({
  /** Clients that came later have higher numbers. */
  number: count,
  /** The name that the user gave the client; null: none. */
  clientId: nullable(text(249)),
  software: text(),
  address: text(),
  /** Milliseconds since 1970. */
  connectedAtMs: safeInteger,
  receivedBytes: safeInteger,
  sentBytes: safeInteger,
});

/** A group that this node coordinates. */
export const groupStats = /* @__PURE__ */ withOptional<"idleMs">()(
  tuple({
    groupId: text(),
    state: text(64),
    memberCount: count,
    /** Records that are not processed yet, over partitions that this node has a replica of. */
    lag: safeInteger,
    topics: array(text(249)),
    /** For a group without members that is behind: the time since its last commit. */
    idleMs: sparse<number | undefined>(safeInteger, undefined),
  }),
);

/**
 * This node's statistics of a topic: sums over the partitions that it leads, and counts since its
 * start.
 */
export const topicStats = /* @__PURE__ */ withOptional<"historyExpiresBy">()(
  tuple({
    name: text(249),
    topicId: uuid,
    isInternal: boolean,
    /** All of the topic, led here or not. */
    partitionCount: count,
    ledCount: count,
    /** Committed records, without transaction markers. A compacted topic may hold fewer. */
    records: safeInteger,
    sizeBytes: safeInteger,
    appendedRecords: safeInteger,
    appendedBytes: safeInteger,
    fetchedBytes: safeInteger,
    /** Milliseconds since 1970; from before the node's start the newest record's time. -1: there are none. */
    lastAppendMs: safeInteger,
    /** The topic's `cleanup.policy`. */
    cleanupPolicy: text(64),
    /** "online", or the worst state among its partitions here. */
    state: text(64),
    /** On a topic with `key.index`: the inherited `retention.ms` or `retention.bytes` that is about to delete records. */
    historyExpiresBy: sparse<string | undefined>(text(64), undefined),
  }),
);

/** `reason` is as in the metric `millrace_undelivered_records_total`. */
const undeliveredRecords = tuple({ topic: text(249), reason: text(64), records: safeInteger });

/** `key` is `retention.ms` or `retention.bytes`. */
const exceededLimit = tuple({ topic: text(249), key: text(64) });

const heldLog = tuple({ topic: text(249), partition: count, ...holdFields });

const endedHold = tuple({ groupId: text(), message: text() });

export const describeStatsResponse = /* @__PURE__ */ withOptional<
  | "estimatedTopics"
  | "undelivered"
  | "exceededRetention"
  | "heldLogs"
  | "endedHolds"
  | "letterTopics"
>()(
  map({
    nodeId: int32,
    softwareVersion: text(249),
    startedAtMs: safeInteger,
    /** When this was measured, by the node's clock. */
    nowMs: safeInteger,
    /** When the last point of each series ended. */
    endMs: safeInteger,
    intervalSeconds: count,
    series: array(statsSeries),
    /** The newest 1,000. */
    clients: array(clientStats),
    groups: array(groupStats),
    /** The topics whose `records` is an upper bound, because their transactions are not counted yet. */
    estimatedTopics: sparse<readonly string[] | undefined>(array(text(249)), undefined),
    /** With `topics`: the records that a rule has kept from their readers since this node's start. */
    undelivered: sparse<readonly Infer<typeof undeliveredRecords>[] | undefined>(
      array(undeliveredRecords),
      undefined,
    ),
    /** With `topics`: the older topics that keep far more than a limit, because their segments are too large. */
    exceededRetention: sparse<readonly Infer<typeof exceededLimit>[] | undefined>(
      array(exceededLimit),
      undefined,
    ),
    /** With `topics`: the led partitions in which a stored position holds retention back. */
    heldLogs: sparse<readonly Infer<typeof heldLog>[] | undefined>(array(heldLog), undefined),
    /** With `groups`: those for which retention has stopped waiting, and which have not moved on. */
    endedHolds: sparse<readonly Infer<typeof endedHold>[] | undefined>(array(endedHold), undefined),
    /** With `topics`: those with the role `letters`, and those without a role in whose led partitions the node has found some. */
    letterTopics: sparse<readonly string[] | undefined>(array(text(249)), undefined),
    topics: array(topicStats),
  }),
);

export const reportExpiredRequest = map({
  topicId: uuid,
  /** The records that the consumer has skipped for their `ttlMs` since its last report. */
  records: count,
});

export const reportExpiredResponse = map({});
