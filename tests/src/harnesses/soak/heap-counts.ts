// Counts the objects of a heap snapshot, by their class and by the field that keeps them.

import { readFileSync, rmSync } from "node:fs";

/** The prefix of the counts by retainer. */
export const KEPT_BY = "kept by ";

interface HeapSnapshot {
  readonly snapshot: {
    readonly meta: { node_fields: string[]; node_types: [string[]]; edge_types: [string[]] };
  };
  readonly nodes: readonly number[];
  /** The type, the name and the target of each edge, in the order of their nodes. */
  readonly edges: readonly number[];
  readonly strings: readonly string[];
}

interface HeapNode {
  readonly type: string;
  readonly name: string;
  readonly firstEdge: number;
  readonly edgeCount: number;
  /** The last class and field on the shortest path from the root. */
  retainer?: string;
}

const EDGE_FIELDS = 3;
/** These classes say nothing about the purpose of their contents. */
const containers =
  /^(Object|\w*Array|ArrayBuffer|(Young|Weak|Tracked)?(Map|Set)|Promise|system .*)$/;

function nodesOf({ nodes, snapshot, strings }: HeapSnapshot): HeapNode[] {
  const { node_fields: fields, node_types: types } = snapshot.meta;
  let firstEdge = 0;
  return Array.from({ length: nodes.length / fields.length }, (_, index) => {
    const field = (name: string): number =>
      nodes[index * fields.length + fields.indexOf(name)] ?? 0;
    const type = types[0][field("type")] ?? "";
    const node = {
      type,
      name: strings[field("name")] ?? "",
      firstEdge,
      edgeCount: field("edge_count"),
    };
    firstEdge += node.edgeCount;
    return node;
  });
}

function findRetainers({ edges, snapshot, strings }: HeapSnapshot, nodes: HeapNode[]): void {
  const { edge_types: types, node_fields: fields } = snapshot.meta;
  const reached = nodes.slice(0, 1);
  for (const { edgeCount, firstEdge, name, retainer = "the root", type } of reached) {
    const isOwner = type === "object" && !containers.test(name);
    for (let edge = firstEdge; edge < firstEdge + edgeCount; edge++) {
      const [kind = 0, field = 0, to = 0] = edges.slice(
        edge * EDGE_FIELDS,
        (edge + 1) * EDGE_FIELDS,
      );
      const target = nodes[to / fields.length] as HeapNode;
      if (types[0][kind] !== "weak" && target.retainer === undefined) {
        const isField = isOwner && types[0][kind] === "property";
        target.retainer = isField ? `${name}.${strings[field]}` : retainer;
        reached.push(target);
      }
    }
  }
}

/** Counts the objects and closures of a heap snapshot, and removes its file. */
export function countObjects(path: string): Map<string, number> {
  const snapshot = JSON.parse(readFileSync(path, "utf8")) as HeapSnapshot;
  rmSync(path);
  const nodes = nodesOf(snapshot);
  findRetainers(snapshot, nodes);
  const counts = new Map<string, number>();
  const add = (name: string): unknown => counts.set(name, (counts.get(name) ?? 0) + 1);
  for (const { name, retainer, type } of nodes) {
    if (type === "object" || type === "closure") {
      add("objects");
      add(name === "QueuedTimer" || name === "Timeout" ? "timers" : `${type} ${name}`);
      add(KEPT_BY + retainer);
    }
  }
  return counts;
}
