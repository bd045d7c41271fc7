// Checks that all records of a key reach the same task.
//
// A task sees only its own partition, so it cannot compare its keys with those of another. Instead it
// demands that one partitioner explains all keys of a store: murmur2, or librdkafka's CRC-32.

import { partitionForKey } from "@millrace/protocol";
import { FatalError } from "../state/fatal-error.js";
import { type Graph, topicsOf } from "../topology/graph.js";

/** The partitioners that the keys of an input have ruled out. */
export interface Misfits {
  /** A key outside its murmur2 partition has reached a store. */
  isMisplaced?: true | undefined;
  /** A key outside its CRC-32 partition has reached a store. */
  isOutsideCrc32?: true | undefined;
}

export interface Place {
  readonly partition: number;
  /** The topic's number of partitions. */
  readonly partitions: number;
}

/** zlib's CRC-32, which is not the CRC-32C of batches. */
function crc32(bytes: Uint8Array): number {
  let crc = -1;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) {
      crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
    }
  }
  return ~crc >>> 0;
}

/** Notes the partitioners that would have put the key elsewhere. Returns whether one of them is new. */
export function ruleOut(misfits: Misfits, key: Uint8Array, place: Place): boolean {
  const { partition, partitions } = place;
  const missesMurmur = !misfits.isMisplaced && partitionForKey(key, partitions) !== partition;
  const missesCrc = !misfits.isOutsideCrc32 && crc32(key) % partitions !== partition;
  if (missesMurmur) {
    misfits.isMisplaced = true;
  }
  if (missesCrc) {
    misfits.isOutsideCrc32 = true;
  }
  return missesMurmur || missesCrc;
}

/** @throws FatalError if the inputs whose keys address one store have ruled out both partitioners */
export function assertOnePartitioner(
  graph: Graph,
  partition: number,
  misfits: ReadonlyMap<string, Misfits>,
): void {
  for (const owner of graph.nodes) {
    const store = owner.store?.name;
    const users = graph.nodes.filter((node) => node === owner || node.table === owner);
    const topics = store === undefined ? [] : [...new Set(users.flatMap(topicsOf))];
    const outsideMurmur = topics.find((topic) => misfits.get(topic)?.isMisplaced);
    const outsideCrc = topics.find((topic) => misfits.get(topic)?.isOutsideCrc32);
    if (outsideMurmur !== undefined && outsideCrc !== undefined) {
      const names = [...new Set([outsideMurmur, outsideCrc])].join(" and ");
      throw new FatalError(
        "INVALID_CONFIG_VALUE",
        `${graph.name} would give a wrong result in "${store}": the keys in partition ${partition} of ${names} fit neither murmur2 alone nor CRC-32 alone, so a key can be in several partitions. Senders with different partitioners cause that, and so do added partitions. Read a table with { repartition: true } and put keyBy() behind a stream, which needs \`millrace streams reset\`. If all senders share a custom partitioner, set checkPartitioning: false`,
        { details: { store, partitions: [partition] } },
      );
    }
  }
}
