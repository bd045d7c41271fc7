// Measures the part of a broker's heap in which a leak would show. Compiled code and the tail cache
// are bounded, but grow for longer than a run lasts.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { Inspector } from "../../support/process/inspector.js";

const CACHE_CLASSES = ["TailCache", "LogTail"];
/** Node.js keeps one such object for each CommonJS module and for each ES module. */
const MODULE_CLASSES = ["Module", "ModuleJob"];
const GROWTH_SHARE_MAX = 0.1;

/** V8's heap snapshot. Each node's edges follow those of the node before it. */
interface Snapshot {
  readonly snapshot: {
    readonly meta: Record<`${Table}_fields`, string[]> & Record<`${Table}_types`, [string[]]>;
  };
  readonly nodes: readonly number[];
  readonly edges: readonly number[];
  readonly strings: readonly string[];
}

type Table = "node" | "edge";

export interface Heap {
  readonly totalBytes: number;
  /** Without compiled code and the tail cache. */
  readonly dataBytes: number;
  readonly moduleCount: number;
}

/** Returns whether the data has grown by more than a tenth of the heap. */
export const hasGrown = (before: Heap, after: Heap): boolean =>
  after.dataBytes - before.dataBytes > before.totalBytes * GROWTH_SHARE_MAX;

/** @param path the file for the heap snapshot */
export async function measureHeap(inspector: Inspector, path: string): Promise<Heap> {
  const { heapUsed } = await inspector.memoryAfterCollection();
  await inspector.evaluate(
    `process.getBuiltinModule("node:v8").writeHeapSnapshot(${JSON.stringify(path)})`,
  );
  const snapshot = JSON.parse(readFileSync(path, "utf8")) as Snapshot;
  return { totalBytes: heapUsed, ...dataOf(snapshot) };
}

function dataOf({ edges, nodes, snapshot: { meta }, strings }: Snapshot): Omit<Heap, "totalBytes"> {
  assert(
    CACHE_CLASSES.every((name) => strings.includes(name)),
    "the tail cache's classes have other names",
  );
  const ofNode = (at: number, field: string): number =>
    nodes[at + meta.node_fields.indexOf(field)] ?? 0;
  const ofEdge = (at: number, field: string): number =>
    edges[at + meta.edge_fields.indexOf(field)] ?? 0;
  const firstEdges = new Uint32Array(nodes.length);
  for (let node = 0, edge = 0; node < nodes.length; node += meta.node_fields.length) {
    firstEdges[node] = edge;
    edge += ofNode(node, "edge_count") * meta.edge_fields.length;
  }
  let dataBytes = 0;
  let moduleCount = 0;
  const reached = new Set([0]);
  for (const node of reached) {
    const type = meta.node_types[0][ofNode(node, "type")];
    const className = type === "object" ? (strings[ofNode(node, "name")] ?? "") : "";
    if (CACHE_CLASSES.includes(className)) {
      continue;
    }
    moduleCount += MODULE_CLASSES.includes(className) ? 1 : 0;
    dataBytes += type === "code" || type === "native" ? 0 : ofNode(node, "self_size");
    for (let index = 0; index < ofNode(node, "edge_count"); index++) {
      const edge = (firstEdges[node] ?? 0) + index * meta.edge_fields.length;
      if (meta.edge_types[0][ofEdge(edge, "type")] !== "weak") {
        reached.add(ofEdge(edge, "to_node"));
      }
    }
  }
  return { dataBytes, moduleCount };
}
