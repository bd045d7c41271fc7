// The metadata log as this node's storage has it: the controller appends to it, all other nodes
// follow.

import { type Log, type LogManager, parseLogConfig } from "@millrace/storage";
import { METADATA_TOPIC, METADATA_TOPIC_ID } from "../image/metadata-topic.js";

/** The records of one command must fit. */
export const METADATA_BATCH_BYTES_MAX = 16 * 1024 * 1024;
export const SNAPSHOT_INTERVAL_BYTES_DEFAULT = 20 * 1024 * 1024;
/** Small enough that what a snapshot made superfluous goes soon, large enough for any batch. */
const METADATA_SEGMENT_BYTES = 2 * METADATA_BATCH_BYTES_MAX;

/** Creates it at the first start. */
export async function openMetadataLog(logs: LogManager): Promise<Log> {
  const log =
    logs.getLog(METADATA_TOPIC, 0) ??
    (await logs.createLog(
      { topic: METADATA_TOPIC, topicId: METADATA_TOPIC_ID, partition: 0 },
      metadataLogConfig(),
    ));
  log.updateConfig(metadataLogConfig());
  return log;
}

/**
 * The metadata log is never shortened by age or size: what a snapshot does not hold is here alone.
 */
function metadataLogConfig(): ReturnType<typeof parseLogConfig> {
  const config = parseLogConfig({
    "retention.ms": "-1",
    "retention.bytes": "-1",
    "max.message.bytes": String(METADATA_BATCH_BYTES_MAX),
    "segment.bytes": String(METADATA_SEGMENT_BYTES),
    // A deleted segment may hold a password.
    "file.delete.delay.ms": "0",
    flush: "sync",
  });
  // Elections must not wait behind records.
  return { ...config, isUrgent: true };
}
