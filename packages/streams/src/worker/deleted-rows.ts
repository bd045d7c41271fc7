// Compares a table with its topic, to find the rows whose tombstones the task has missed. A store
// cannot list its keys, so they come from the changelog.

import { Admin } from "@millrace/client-admin";
import { type ClusterClient, throwIfAborted } from "@millrace/client-core";
import { murmur2, type TopicPartition } from "@millrace/protocol";
import { type AbortSignalLike, crc32c } from "@millrace/runtime";
import type { ConsumerRecord, Millrace } from "millrace";
import { SchemaNeeded } from "millrace/internal";
import { changelogOf } from "../application/manifest.js";
import { readToEnd } from "../application/read-to-end.js";
import type { DeletedRow } from "../operators/missed-tombstone.js";
import { parseMovedRow } from "../operators/repartitioned-table.js";
import { keyWithoutId } from "../operators/topics.js";
import { isReserved, pack, unpackBytes } from "../state/packed.js";
import { valueIn } from "../state/store.js";
import type { TaskInput } from "../task/task-input.js";
import type { Graph } from "../topology/graph.js";
import type { Layout } from "../topology/layout.js";

export interface Comparison {
  readonly client: ClusterClient;
  readonly schemas: Millrace["schemas"];
  readonly graph: Graph;
  readonly layout: Layout;
  /** It must stand still, and the task's work must be committed. */
  readonly table: TaskInput;
  readonly partition: number;
  readonly signal: AbortSignalLike;
}

/** Keys as hashes of 53 bits, so that a table on disk fits into memory with 8 bytes a row. */
class KeyHashes {
  #hashes = new Float64Array(1_024);
  #length = 0;

  static #of(key: Uint8Array): number {
    return (murmur2(key) >>> 0) * 2 ** 21 + (crc32c(key) >>> 11);
  }

  add(key: Uint8Array): void {
    if (this.#length === this.#hashes.length) {
      const larger = new Float64Array(2 * this.#length);
      larger.set(this.#hashes);
      this.#hashes = larger;
    }
    this.#hashes[this.#length++] = KeyHashes.#of(key);
  }

  /** Call it between the last `add` and the first `has`. */
  sort(): void {
    this.#hashes = this.#hashes.subarray(0, this.#length).sort();
  }

  has(key: Uint8Array): boolean {
    const hash = KeyHashes.#of(key);
    let low = 0;
    for (let high = this.#length; low < high;) {
      const middle = (low + high) >>> 1;
      if ((this.#hashes[middle] as number) < hash) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return this.#hashes[low] === hash;
  }
}

async function startOf(
  { client, signal }: Comparison,
  { partition, topic }: TopicPartition,
): Promise<number> {
  const options = { partitions: [partition], signal };
  const [first] = await new Admin({ client }).listOffsets(topic, "earliest", options);
  return first?.offset ?? 0;
}

function scan(
  { client, signal }: Comparison,
  from: TopicPartition & { readonly offset: number },
  onRecord: (record: ConsumerRecord) => void,
): Promise<number> {
  return readToEnd(client, {
    ...from,
    signal,
    onBatch(batch) {
      for (const record of batch) {
        onRecord(record);
      }
    },
  });
}

async function keysInTopic(comparison: Comparison): Promise<KeyHashes> {
  const { partition, schemas, table } = comparison;
  const { key: serde, topic } = table.definition;
  const keys = new KeyHashes();
  let offset = 0;
  const add = (record: ConsumerRecord): void => {
    offset = record.offset;
    try {
      const key = keyWithoutId(serde, record);
      if (key !== null) {
        keys.add(key);
      }
    } catch (error) {
      // A key that cannot be decoded has no row.
      if (error instanceof SchemaNeeded) {
        throw error;
      }
    }
  };
  // The second pass finds the keys that were written again, and compacted, during the first.
  for (let passes = 0; passes < 2;) {
    try {
      offset = await scan(comparison, { topic, partition, offset }, add);
      passes++;
    } catch (error) {
      if (!(error instanceof SchemaNeeded)) {
        throw error;
      }
      await error.load(schemas);
    }
  }
  keys.sort();
  return keys;
}

/**
 * Returns the rows that came from the task's partition, and whose keys that partition lacks.
 * Returns undefined if retention or a trim has cut the partition: a missing key then proves nothing.
 */
export async function findDeletedRows(comparison: Comparison): Promise<DeletedRow[] | undefined> {
  const { graph, layout, partition, signal, table } = comparison;
  const { topic } = table.definition;
  if ((await startOf(comparison, { topic, partition })) > 0) {
    return undefined;
  }
  const keys = await keysInTopic(comparison);
  const movedBy = graph.inputs.find(({ copiesTable }) => copiesTable === topic)?.topic;
  const own = { partition, timestamp: Math.max(table.time, 0), packed: "" };
  const rows = new Map<string, DeletedRow>();
  const note = (id: string, holder: number, entry: string | null): void => {
    const row = entry === null || movedBy === undefined ? own : parseMovedRow(entry);
    if (entry === null || row.packed === null) {
      rows.delete(id);
    } else if (row.partition === partition && !isReserved(id) && !keys.has(unpackBytes(id))) {
      rows.set(id, { id, holder, timestamp: row.timestamp });
    }
  };
  const holders =
    movedBy === undefined
      ? [partition]
      : Array.from({ length: layout.partitions.get(movedBy) as number }, (_, index) => index);
  for (const holder of holders) {
    const changelog = { topic: changelogOf(graph.name), partition: holder, offset: 0 };
    await scan(comparison, changelog, (record) => {
      const name = record.keyText() ?? "";
      if (name.startsWith(`${topic}/`)) {
        const entry = record.text();
        note(name.slice(topic.length + 1), holder, entry && valueIn(entry));
      }
    });
    if (movedBy !== undefined) {
      // The holder may not have read all that was moved to it.
      const place = { topic: movedBy, partition: holder };
      await scan(comparison, { ...place, offset: await startOf(comparison, place) }, (record) => {
        const entry = record.text() ?? "";
        if (record.key !== null && parseMovedRow(entry).partition === partition) {
          note(pack(record.key), holder, entry);
        }
      });
    }
  }
  throwIfAborted(signal);
  return [...rows.values()];
}
