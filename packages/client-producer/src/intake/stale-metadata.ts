// An operator can add partitions and raise a topic's limit at any time. So every way of sending
// asks the broker once before it refuses a record because of cached metadata.

import type { TopicMetadata } from "@millrace/client-core";
import { excessiveBytes } from "../batches/record-size.js";
import type { TakenRecord } from "./taken-record.js";

/** Whether the record exceeds the partition count or the size limit in `topic`. */
export function exceedsMetadata(record: TakenRecord, topic: TopicMetadata): boolean {
  return (
    (record.partition !== undefined && record.partition >= topic.partitions.length) ||
    excessiveBytes(record, topic) !== undefined
  );
}
