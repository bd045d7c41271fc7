// An application's graph without its stateless operators, for the dashboard's picture.

import type { Graph, Node } from "./graph.js";

/** Records flow from one end to the other. An end is `topic:NAME`, `store:NAME` or `output:NAME`. */
export type Edge = readonly [from: string, to: string];

export function edgesOf({ nodes }: Graph): Edge[] {
  /** The nearest topics and stores that feed each node's output. */
  const origins = new Map<Node, readonly string[]>();
  const edges = new Map<string, Edge>();
  const connect = (sources: readonly string[], to: string): void => {
    for (const from of sources) {
      edges.set(`${from} ${to}`, [from, to]);
    }
  };
  for (const node of nodes) {
    const { input, parents, repartitionsTo, sinks = [], store, table } = node;
    const feeders = [...parents.map((parent) => parent.node), ...(table ? [table] : [])];
    const sources = input
      ? [`topic:${input.topic}`]
      : [...new Set(feeders.flatMap((feeder) => origins.get(feeder) ?? []))];
    const name = store && `store:${store.name}`;
    const own = name === undefined ? sources : [name];
    origins.set(node, own);
    if (name !== undefined) {
      connect(sources, name);
    }
    if (repartitionsTo !== undefined) {
      connect(own, `topic:${repartitionsTo}`);
    }
    for (const { topic } of sinks.filter((sink) => sink !== undefined)) {
      connect(own, `output:${topic}`);
    }
  }
  return [...edges.values()];
}
