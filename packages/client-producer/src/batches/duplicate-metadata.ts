import type { BatchAcknowledgement, RecordMetadata } from "../producer-record.js";

/** Adds `duplicate` to the metadata of a record whose batch has ids, and the first record's place. */
export function withDuplicate(
  metadata: RecordMetadata,
  { duplicates }: BatchAcknowledgement,
  delta: number,
): RecordMetadata {
  if (duplicates === undefined) {
    return metadata;
  }
  const first = duplicates.get(delta);
  const { offset, partition, timestamp } = first ?? metadata;
  const { fsynced, replicas, topic } = metadata;
  const duplicate = first !== undefined;
  const result = { topic, partition, offset, timestamp, replicas, fsynced, duplicate };
  return first?.differs === true ? { ...result, differs: true } : result;
}
