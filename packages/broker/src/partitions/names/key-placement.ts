// On a topic with `key.index`, each key has one partition: the one that Kafka's Java client chooses.

import { ProtocolError, partitionForKey } from "@millrace/protocol";

export interface KeyPlacement {
  readonly topic: string;
  readonly partition: number;
  readonly partitionCount: number;
  readonly onMisplaced?: (message: string) => void;
}

export const PLACEMENT_REMEDY =
  "Leave the partition to the client's murmur2 partitioner: librdkafka needs partitioner=murmur2_random, kafkajs its DefaultPartitioner, and @platformatic/kafka its compatibilityPartitioner";

/** @throws ProtocolError `INVALID_RECORD` if the key belongs to another partition */
export function demandPlacement(key: Uint8Array, placement: KeyPlacement): void {
  const { partition, partitionCount, topic } = placement;
  const right = partitionCount === 1 ? 0 : partitionForKey(key, partitionCount);
  if (right !== partition) {
    const message = `topic ${topic} has key.index, and a record for partition ${partition} has a key of partition ${right}. ${PLACEMENT_REMEDY}`;
    placement.onMisplaced?.(message);
    throw new ProtocolError("INVALID_RECORD", message);
  }
}
