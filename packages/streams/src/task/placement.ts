// Checks that all records of a key reach the same task.
//
// A task sees only its own partition, so it cannot compare its keys with those of another. Instead one
// partitioner must explain the keys of a store in all tasks: murmur2, or librdkafka's CRC-32.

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

/** The misfits of all tasks that a process knows of. */
export class Placement {
  readonly #graph: Graph;
  /** For each partitioner, the inputs that have ruled it out, each with the first such partition. */
  readonly #outsideMurmur = new Map<string, number>();
  readonly #outsideCrc32 = new Map<string, number>();
  readonly #firstOutsideMurmur = Promise.withResolvers<void>();
  #isChecked = true;

  constructor(graph: Graph) {
    this.#graph = graph;
  }

  get whenOutsideMurmur(): Promise<void> {
    return this.#firstOutsideMurmur.promise;
  }

  add(topic: string, partition: number, { isMisplaced, isOutsideCrc32 }: Misfits): void {
    if (isMisplaced && !this.#outsideMurmur.has(topic)) {
      this.#outsideMurmur.set(topic, partition);
      this.#firstOutsideMurmur.resolve();
      this.#isChecked = false;
    }
    if (isOutsideCrc32 && !this.#outsideCrc32.has(topic)) {
      this.#outsideCrc32.set(topic, partition);
      this.#isChecked = false;
    }
  }

  /** @throws FatalError if the inputs whose keys address one store have ruled out both partitioners */
  check(): void {
    if (this.#isChecked) {
      return;
    }
    const { name, nodes } = this.#graph;
    for (const owner of nodes) {
      const store = owner.store?.name;
      const users = nodes.filter((node) => node === owner || node.table === owner);
      const topics = store === undefined ? [] : users.flatMap(topicsOf);
      const isUsed = ([topic]: readonly [string, number]): boolean => topics.includes(topic);
      const murmur = this.#outsideMurmur.entries().find(isUsed);
      const crc = this.#outsideCrc32.entries().find(isUsed);
      if (murmur !== undefined && crc !== undefined) {
        throw new FatalError(
          "INVALID_CONFIG_VALUE",
          `${name} would give a wrong result in "${store}": ${murmur.join("-")} has a key that murmur2 would put elsewhere, and ${crc.join("-")} one that CRC-32 would, so a key can be in several partitions. Senders with different partitioners cause that, and so do added partitions. Read a table with { repartition: true } and put keyBy() behind a stream, which needs \`millrace streams reset\`. If all senders share a custom partitioner, set checkPartitioning: false`,
          { details: { store, partitions: [...new Set([murmur[1], crc[1]])] } },
        );
      }
    }
    this.#isChecked = true;
  }
}
