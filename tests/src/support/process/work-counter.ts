// Counts the work that a broker does without returning to its event loop. A test can set a bound on
// this count, because it is the same on a fast machine and on a busy one. A bound on time is not.
//
// `node --import FILE` adds a counter to every function and loop of Millrace's built packages. One
// unit is one call or one iteration. The broker divides long work by its clock, so each unit also
// advances that clock: the broker then yields as often as on a machine of the nominal speed, or more
// often. `CountedWork` in counted-work.ts reads the count.

import { type LoadHook, register } from "node:module";
import { performance } from "node:perf_hooks";
import { isMainThread } from "node:worker_threads";
import { UNITS_PER_MS } from "./counted-work.js";

/** Creating an error captures a stack trace, which takes as long as this many calls. */
const ERROR_UNITS = 100;
/**
 * Two functions are not divided, because a limit on a message's items bounds them: the check of a
 * native frame, and the decoding of a Kafka request. Most of their calls read a single number, so
 * their units count less. The weights are from `bench/src/long-lists.ts`.
 */
const weights: ReadonlyMap<string | undefined, number> = new Map([
  ["decodeRequestFrame", 0.1],
  ["decodeRequest", 0.25],
]);

interface SyntaxNode {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly body?: SyntaxNode;
  readonly id?: { readonly name: string } | null;
  readonly callee?: { readonly name?: string };
}

/** Returns the texts to insert before and behind a part of the node, if the node is counted. */
function counterFor(node: SyntaxNode): [SyntaxNode, before: string, behind: string] | undefined {
  const { body, callee, type } = node;
  if (type === "NewExpression" && /^(Set|Map)$/.test(callee?.name ?? "")) {
    // The engine fills a collection without a call that could be counted.
    return [node, "__work.filled(", ")"];
  }
  if (type === "NewExpression" && callee?.name?.endsWith("Error") === true) {
    return [node, `(__work.units += ${ERROR_UNITS}, `, ")"];
  }
  const weight = weights.get(node.id?.name);
  if (body !== undefined && weight !== undefined) {
    const discount = `__work.units = __before + (__work.units - __before) * ${weight};`;
    return [body, "{ const __before = __work.units; try ", ` finally { ${discount} } }`];
  }
  if (body === undefined || !/Function|^(For|While|DoWhile)\w*Statement$/.test(type)) {
    return undefined;
  }
  return body.type.endsWith("Statement")
    ? [body, "{ __work.units++; ", "}"]
    : [body, "(__work.units++, ", ")"];
}

export const load: LoadHook = async (url, context, next) => {
  const loaded = await next(url, context);
  if (loaded.format !== "module" || !/\/(packages|apps)\/[\w-]+\/dist\//.test(url)) {
    return loaded;
  }
  const { parseAst } = await import("rolldown/parseAst");
  const source = Buffer.from(loaded.source as Uint8Array).toString();
  const insertions: [position: number, text: string][] = [];
  const visit = (value: unknown): void => {
    if (typeof value !== "object" || value === null) {
      return;
    }
    const counter = "type" in value ? counterFor(value as SyntaxNode) : undefined;
    if (counter !== undefined) {
      insertions.push([counter[0].start, counter[1]]);
    }
    Object.values(value).forEach(visit);
    if (counter !== undefined) {
      insertions.push([counter[0].end, counter[2]]);
    }
  };
  visit(parseAst(source));
  // The sort is stable, so nested insertions at one position keep their order.
  insertions.sort(([one], [other]) => one - other);
  const pieces = insertions.map(
    ([position, text], index) => source.slice(insertions[index - 1]?.[0] ?? 0, position) + text,
  );
  return { ...loaded, source: pieces.join("") + source.slice(insertions.at(-1)?.[0] ?? 0) };
};

// The hook runs in a thread of its own, which loads this file again.
const work = {
  units: 0,
  /** The most units in one round of the event loop. The test reads and resets it. */
  mostInRound: 0,
  unitsBeforeRound: 0,
  /** Includes the current round, because the inspector can interrupt it after a response has left. */
  mostSoFar: (): number => Math.max(work.mostInRound, work.units - work.unitsBeforeRound),
  filled<Collection extends { readonly size: number }>(collection: Collection): Collection {
    work.units += collection.size;
    return collection;
  },
};
Object.assign(globalThis, { __work: work });

if (isMainThread) {
  register(import.meta.url);
  const realMs = performance.now.bind(performance);
  performance.now = () => realMs() + work.units / UNITS_PER_MS;
  const endRound = (): void => {
    work.mostInRound = work.mostSoFar();
    work.unitsBeforeRound = work.units;
    // Without its reference, the callback runs in each round but causes no round itself.
    setImmediate(endRound).unref();
  };
  endRound();
}
