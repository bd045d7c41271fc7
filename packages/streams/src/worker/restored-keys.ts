// Checks the partitions of the keys in a changelog. A checkpoint lacks the result if an earlier release
// wrote it, or a run without `checkPartitioning`.

import { isReserved, unpackBytes } from "../state/packed.js";
import type { StateChanges } from "../state/store.js";
import { type Misfits, ruleOut } from "../task/placement.js";
import { type Graph, topicsOf } from "../topology/graph.js";
import type { Layout } from "../topology/layout.js";

const SAMPLE_KEYS = 1_000;
/** The stores whose entries never expire, and are named by the record's key alone. */
const KINDS = ["table", "count", "reduce", "aggregate"];

export class RestoredKeys {
  /** The partitioners that the restored keys rule out, by input. */
  readonly misfits = new Map<string, Misfits>();
  readonly #partition: number;
  readonly #stores = new Map<string, { topics: string[]; partitions: number; keysLeft: number }>();

  constructor(graph: Graph, layout: Layout, partition: number) {
    this.#partition = partition;
    // A producer hashes a key with its schema id, which the store lacks.
    const checked = graph.inputs.filter(({ key, role }) => role !== "keyBy" && !key.readWithId);
    for (const node of graph.nodes) {
      const topics = topicsOf(node).filter((name) => checked.some(({ topic }) => topic === name));
      if (node.store !== undefined && KINDS.includes(node.store.kind) && topics[0] !== undefined) {
        const partitions = layout.partitions.get(topics[0]) as number;
        this.#stores.set(node.store.name, { topics, partitions, keysLeft: SAMPLE_KEYS });
      }
    }
  }

  check(changes: StateChanges): void {
    for (const [name, store] of this.#stores) {
      for (const key of changes.get(name)?.keys() ?? []) {
        if (store.keysLeft-- <= 0) {
          break;
        }
        const place = { partition: this.#partition, partitions: store.partitions };
        for (const topic of isReserved(key) ? [] : store.topics) {
          const misfits = this.misfits.get(topic) ?? {};
          this.misfits.set(topic, misfits);
          ruleOut(misfits, unpackBytes(key), place);
        }
      }
    }
  }
}
