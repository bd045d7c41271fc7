// Writes heap snapshots, and sums their objects by class, by retainer and by cache.

import { readFileSync, rmSync } from "node:fs";
import type { Inspector } from "../../support/process/inspector.js";

/** The prefix of the counts by retainer. */
export const KEPT_BY = "kept by ";
/** Stands for V8's code among a cache's fields, with the lists in which V8 notes the code that depends on an object. */
export const CODE = "(code)";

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
  readonly id: number;
  readonly bytes: number;
  readonly firstEdge: number;
  readonly edgeCount: number;
  /** The last class and field on the shortest path from the root. */
  retainer?: string;
  /** The field of a cache, if no path avoids the caches. */
  behind?: string | undefined;
}

const EDGE_FIELDS = 3;
/** V8's table of strings is weak, although a snapshot shows its edges as strong. */
const STRING_TABLE = "(Internalized strings)";
/** These classes say nothing about the purpose of their contents. */
const containers =
  /^(Object|\w*Array|(Array)?Buffer|(Young|Weak|Tracked)?(Map|Set)|Promise|system .*)$/;

/**
 * Writes the heap of each broker to `path` and its index, and this process's to the index after them.
 * All processes stop and go on together, so that none takes a silent one for dead.
 */
export async function writeSnapshots(
  brokers: readonly Inspector[],
  path: string,
): Promise<{ brokers: string[]; clients: string }> {
  const paths = [...brokers, "clients"].map((_, index) => `${path}-${index + 1}.heapsnapshot`);
  for (const old of paths) {
    rmSync(old, { force: true });
  }
  const calls = paths.map((own) => `(${writeAndWait})(...${JSON.stringify([own, paths])})`);
  await Promise.all(
    brokers.map((broker, index) => broker.evaluate(`void setTimeout(() => ${calls[index]}, 500)`)),
  );
  const clients = paths.at(-1) as string;
  writeAndWait(clients, paths);
  return { brokers: paths.slice(0, -1), clients };
}

/** Its text also runs in the brokers. */
function writeAndWait(own: string, all: readonly string[]): void {
  const { existsSync, renameSync } = process.getBuiltinModule("node:fs");
  // The debugger makes V8 note the lines of each script, which more than halves a snapshot's time.
  const session = new (process.getBuiltinModule("node:inspector").Session)();
  session.connect();
  session.post("Debugger.enable");
  session.disconnect();
  renameSync(process.getBuiltinModule("node:v8").writeHeapSnapshot(`${own}.part`), own);
  const cell = new Int32Array(new SharedArrayBuffer(4));
  // A process that has died holds the others for five minutes.
  for (let polls = 0; polls < 6_000 && !all.every((path) => existsSync(path)); polls++) {
    Atomics.wait(cell, 0, 0, 50);
  }
}

function nodesOf({ nodes, snapshot, strings }: HeapSnapshot): HeapNode[] {
  const { node_fields: fields, node_types: types } = snapshot.meta;
  let firstEdge = 0;
  return Array.from({ length: nodes.length / fields.length }, (_, index) => {
    const field = (name: string): number =>
      nodes[index * fields.length + fields.indexOf(name)] ?? 0;
    const node = {
      type: types[0][field("type")] ?? "",
      name: strings[field("name")] ?? "",
      id: field("id"),
      bytes: field("self_size"),
      firstEdge,
      edgeCount: field("edge_count"),
    };
    firstEdge += node.edgeCount;
    return node;
  });
}

/** Yields the objects that a node keeps alive, each with its `Class.field` if it has one. */
function* keptBy(
  { edgeCount, firstEdge, id, name, type }: HeapNode,
  { edges, snapshot, strings }: HeapSnapshot,
  nodes: readonly HeapNode[],
): Generator<[target: HeapNode, field: string | undefined]> {
  const { edge_types: types, node_fields: fields } = snapshot.meta;
  const isOwner = type === "object" && !containers.test(name);
  for (let edge = firstEdge; edge < firstEdge + edgeCount; edge++) {
    const [kindIndex = 0, label = 0, to = 0] = edges.slice(
      edge * EDGE_FIELDS,
      (edge + 1) * EDGE_FIELDS,
    );
    const kind = types[0][kindIndex];
    // The value of a WeakMap has one edge from the table, and one from the key that keeps it.
    const isOfTable = kind === "internal" && strings[label]?.endsWith(`(table @${id})`);
    if (kind !== "weak" && !isOfTable && name !== STRING_TABLE) {
      const field = isOwner && kind === "property" ? `${name}.${strings[label]}` : undefined;
      yield [nodes[to / fields.length] as HeapNode, field];
    }
  }
}

const isCode = ({ name, type }: HeapNode): boolean =>
  type === "code" || name === "system / WeakArrayList";

/** Returns the reachable nodes, and the caches' fields among them. It passes those only after every other path. */
function readNodes(
  path: string,
  cacheFields: readonly string[],
): { nodes: HeapNode[]; fields: string[] } {
  const snapshot = JSON.parse(readFileSync(path, "utf8")) as HeapSnapshot;
  const nodes = nodesOf(snapshot);
  const entrances = new Map(cacheFields.map((field): [string, HeapNode[]] => [field, []]));
  const walk = (starts: readonly HeapNode[], behind?: string): HeapNode[] => {
    const reached: HeapNode[] = [];
    const reach = (node: HeapNode, retainer: string | undefined): void => {
      if (node.retainer === undefined) {
        reached.push(Object.assign(node, { retainer: retainer ?? "the root", behind }));
      }
    };
    for (const node of starts) {
      reach(node, behind);
    }
    for (const node of reached) {
      for (const [target, field] of keptBy(node, snapshot, nodes)) {
        const entrance = entrances.get(isCode(target) ? CODE : (field ?? ""));
        entrance?.push(target);
        if (entrance === undefined || behind !== undefined) {
          reach(target, field ?? node.retainer);
        }
      }
    }
    return reached;
  };
  const outside = walk(nodes.slice(0, 1));
  const found = [...entrances].filter(([, starts]) => starts.length > 0);
  return {
    nodes: outside.concat(...found.map(([field, starts]) => walk([...starts], field))),
    fields: found.map(([field]) => field),
  };
}

export function addTo(sums: Map<string, number>, name: string, amount: number): void {
  sums.set(name, (sums.get(name) ?? 0) + amount);
}

export interface HeapBytes {
  /** The bytes that only the caches keep, for each of their fields that the heap has. */
  readonly cached: ReadonlyMap<string, number>;
  /** All other bytes, by their retainer. */
  readonly rest: ReadonlyMap<string, number>;
}

/** Sums a snapshot's objects and buffers. */
export function sumBytes(path: string, cacheFields: readonly string[]): HeapBytes {
  const { fields, nodes } = readNodes(path, cacheFields);
  const cached = new Map(fields.map((field) => [field, 0]));
  const rest = new Map<string, number>();
  for (const { behind, bytes, retainer = "" } of nodes) {
    addTo(behind === undefined ? rest : cached, behind ?? retainer, bytes);
  }
  return { cached, rest };
}

/** Counts the objects and closures of a heap snapshot, and removes its file. */
export function countObjects(path: string): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { name, retainer, type } of readNodes(path, []).nodes) {
    if (type === "object" || type === "closure") {
      const kind = name === "QueuedTimer" || name === "Timeout" ? "timers" : `${type} ${name}`;
      for (const counted of ["objects", kind, KEPT_BY + retainer]) {
        addTo(counts, counted, 1);
      }
    }
  }
  rmSync(path);
  return counts;
}
