// The balancer: its state, an operator's requests to it, and its question to each broker.

import { boolean, oneOf } from "../../schema.js";
import {
  array,
  count,
  int32,
  map,
  milliseconds,
  nullable,
  safeInteger,
  text,
  topicId,
  topicName,
  tuple,
} from "../fields.js";

const move = {
  topic: topicName,
  partition: count,
  /** The replicas before the move, preferred leader first. */
  from: array(int32, 1000),
  /** The replicas after the move. */
  to: array(int32, 1000),
  /** The bytes to copy in all. */
  bytes: safeInteger,
};

export const describeBalanceRequest = map({});

export const describeBalanceResponse = map({
  /** "once": the balancer is off, but works until a requested rebalance is complete. */
  mode: oneOf("on", "off", "once"),
  /** The reason why moves wait; null: they do not. */
  waitReason: nullable(text()),
  brokers: array(
    map({
      nodeId: int32,
      /** "ready", "settling", "away", "dead" or "draining". */
      state: text(),
      replicas: count,
      leaders: count,
      /** The size of its logs; -1: unknown. */
      bytes: safeInteger,
      /** -1: unknown. */
      diskUsedPercent: int32,
    }),
  ),
  /** The first 1,000 of `runningCount`. */
  running: array(map({ ...move, copiedBytes: safeInteger })),
  runningCount: count,
  /** The first 1,000 of `plannedCount`. */
  planned: array(
    map({
      ...move,
      /** "full-disk", "repair", "growth", "racks", "replicas", "bytes" or "leaders". */
      reason: text(),
    }),
  ),
  plannedCount: count,
  plannedBytes: safeInteger,
  /** The partitions that were placed by hand. */
  pinned: array(map({ topic: topicName, partitions: array(count) })),
});

export const rebalanceRequest = map({
  /** false withdraws the request. */
  isWanted: boolean,
  timeoutMs: milliseconds,
});

export const rebalanceResponse = map({ balance: describeBalanceResponse });

export const spreadTopicRequest = map({ topic: topicName, timeoutMs: milliseconds });

export const spreadTopicResponse = map({
  /** The partitions whose moves have started. */
  partitions: array(count),
});

export const unpinPartitionsRequest = map({
  topic: topicName,
  /** null: all. */
  partitions: nullable(array(count)),
  timeoutMs: milliseconds,
});

export const unpinPartitionsResponse = map({
  /** The partitions that were pinned. */
  partitions: array(count),
});

export const describeDiskRequest = map({});

export const describeDiskResponse = map({
  capacityBytes: safeInteger,
  freeBytes: safeInteger,
  /** The logs that are not empty. */
  topics: array(map({ topicId, logs: array(tuple({ partition: count, bytes: safeInteger })) })),
});
