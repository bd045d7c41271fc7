// Finds the tables that must be current before a record of an input is processed.

import { type Graph, topicsOf } from "./graph.js";

/**
 * Returns the inputs of the topics' tables that each input's records are joined with. Tables whose
 * updates are joined with each other would wait forever, so they do not wait for each other.
 */
export function joinedTables(graph: Graph): Map<string, string[]> {
  const joined = new Map<string, Set<string>>();
  for (const node of graph.nodes) {
    const table = node.table?.input?.topic;
    for (const topic of table === undefined ? [] : topicsOf(node)) {
      joined.set(topic, (joined.get(topic) ?? new Set<string>()).add(table as string));
    }
  }
  const leadsTo = (from: string, to: string): boolean => {
    const reached = new Set([from]);
    for (const topic of reached) {
      for (const table of joined.get(topic) ?? []) {
        reached.add(table);
      }
    }
    return reached.has(to);
  };
  return new Map(
    Array.from(joined, ([topic, tables]) => [
      topic,
      [...tables].filter((table) => !leadsTo(table, topic)),
    ]),
  );
}
