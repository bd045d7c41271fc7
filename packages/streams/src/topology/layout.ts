// Decides the partition count of each topic. Topics that meet in a store or a join need equal
// counts, because task N holds the state of partition N.

import { refusal } from "@millrace/client-core";
import { type Graph, topicsOf } from "./graph.js";

export interface Layout {
  /** The partition count of each input, including the `keyBy` topics. */
  readonly partitions: ReadonlyMap<string, number>;
  /** The number of tasks that write each `keyBy` topic. */
  readonly writers: ReadonlyMap<string, number>;
  readonly tasks: number;
}

/**
 * @param existing the partition counts of the user's topics
 * @throws MillraceError `INVALID_CONFIG_VALUE` for topics that meet with unequal counts
 */
export function layoutOf(graph: Graph, existing: ReadonlyMap<string, number>): Layout {
  const fixed = new Map(
    graph.inputs.map(({ topic, partitions }) => [topic, existing.get(topic) ?? partitions]),
  );
  const partitions = new Map<string, number>();
  for (const topics of copartitioned(graph)) {
    const known = topics.filter((topic) => fixed.get(topic) !== undefined);
    const counts = new Set(known.map((topic) => fixed.get(topic)));
    if (counts.size > 1) {
      const list = known.map((topic) => `${topic} has ${fixed.get(topic)}`).join(", ");
      throw refusal(
        `${graph.name} combines topics by key whose partition counts differ (${list}); put keyBy() before the join, read the table with { repartition: true }, or give the topics equal counts`,
      );
    }
    const [count = Math.max(...existing.values())] = counts;
    for (const topic of topics) {
      partitions.set(topic, count);
    }
  }
  const writers = new Map<string, number>();
  for (const node of graph.nodes) {
    if (node.repartitionsTo !== undefined) {
      const counts = topicsOf(node).map((topic) => partitions.get(topic) as number);
      writers.set(node.repartitionsTo, Math.max(...counts));
    }
  }
  return { partitions, writers, tasks: Math.max(...partitions.values()) };
}

function copartitioned(graph: Graph): string[][] {
  let groups = graph.inputs.map(({ topic }) => [topic]);
  for (const node of graph.nodes.filter(({ store, table }) => store ?? table)) {
    const topics = [...topicsOf(node), ...(node.table ? topicsOf(node.table) : [])];
    const met = groups.filter((group) => group.some((topic) => topics.includes(topic)));
    groups = [...groups.filter((group) => !met.includes(group)), met.flat()];
  }
  return groups;
}
