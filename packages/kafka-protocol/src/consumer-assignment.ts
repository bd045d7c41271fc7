// The assignment that the leader of a classic group writes for each member (Kafka's
// `ConsumerProtocolAssignment`). To brokers these are mere bytes; tools read them.

import { joined } from "@millrace/runtime";
import { Reader } from "./reader.js";
import { struct } from "./struct.js";
import { array, bytes, int16, int32, string } from "./types.js";
import { Writer } from "./writer.js";

const assignment = struct({
  version: int16,
  assignedPartitions: array(struct({ topic: string, partitions: array(int32) })),
  userData: bytes.orNull,
});

export interface AssignedTopic {
  readonly topic: string;
  readonly partitions: readonly number[];
}

/** The oldest version, which every client reads. */
export function encodeConsumerAssignment(assignedPartitions: readonly AssignedTopic[]): Uint8Array {
  const writer = new Writer();
  assignment.write(writer, { version: 0, assignedPartitions, userData: null });
  return joined(writer.end().chunks);
}

/**
 * Decodes any version, because later ones only add to the end. @throws ProtocolError
 * `INVALID_REQUEST` for other bytes
 */
export function decodeConsumerAssignment(bytes: Uint8Array): readonly AssignedTopic[] {
  return bytes.length === 0 ? [] : assignment.read(new Reader(bytes)).assignedPartitions;
}
