// Work on long lists, done in slices so that one request cannot block the event loop. A broker
// that is blocked misses its heartbeats, and loses its leaderships.
//
// These functions stay synchronous until the work has used up its turn. Ordinary requests therefore
// allocate no promise, and take effect before the next request of their connection.

import type { Sliced } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import type { Caller, Steps } from "./caller.js";

/** The list entries between two looks at the clock. */
const SLICE_ENTRIES = new Budget("request.slice.entries", 200);
/** A response with a longer list is encoded in slices. */
const LONG_LIST_ENTRIES = 1_000;

/**
 * Returns whether a message should be encoded in slices.
 * @param depth how many levels of lists within lists are searched too
 */
export function hasLongList(body: object, depth = 0): boolean {
  for (const name in body) {
    const field: unknown = body[name as keyof typeof body];
    if (!Array.isArray(field)) {
      continue;
    }
    if (field.length > LONG_LIST_ENTRIES || (depth > 0 && holdsLongList(field, depth - 1))) {
      return true;
    }
  }
  return false;
}

const holdsLongList = (entries: readonly unknown[], depth: number): boolean =>
  entries.some((entry) => typeof entry === "object" && entry !== null && hasLongList(entry, depth));

/** Runs the work to its end. At its pauses, other callers are served if it has used up its turn. */
export function runSliced<T>(work: Sliced<T>, steps: Steps): T | Promise<T> {
  for (let slice = work.next(); ; slice = work.next()) {
    if (slice.done === true) {
      return slice.value;
    }
    const turn = steps.next();
    if (turn !== undefined) {
      return finishSliced(work, steps, turn);
    }
  }
}

async function finishSliced<T>(work: Sliced<T>, steps: Steps, turn: Promise<void>): Promise<T> {
  await turn;
  for (let slice = work.next(); ; slice = work.next()) {
    if (slice.done === true) {
      return slice.value;
    }
    await steps.next();
  }
}

/**
 * Converts each entry of a list, in order. The broker's state can change between two entries.
 * If `convert` returns promises, all entries are started without waiting for any of them.
 */
export function mapSliced<Entry, Result>(
  entries: readonly Entry[],
  caller: Pick<Caller, "steps">,
  convert: (entry: Entry) => Result,
): Result[] | Promise<Result[]> {
  return entries.length <= SLICE_ENTRIES.limit
    ? entries.map((entry) => convert(entry))
    : runSliced(convertEach(entries, convert), caller.steps());
}

function* convertEach<Entry, Result>(
  entries: readonly Entry[],
  convert: (entry: Entry) => Result,
): Sliced<Result[]> {
  const results: Result[] = [];
  for (const entry of entries) {
    if (results.push(convert(entry)) % SLICE_ENTRIES.limit === 0) {
      yield;
    }
  }
  return results;
}

/**
 * Starts asynchronous work for each entry, in slices, and resolves to all results in order.
 * @param work must not reject, because its promise may have no handler until the last slice
 */
export function allSliced<Entry, Result>(
  entries: readonly Entry[],
  caller: Pick<Caller, "steps">,
  work: (entry: Entry) => Promise<Result>,
): Promise<Result[]> {
  const started = mapSliced(entries, caller, work);
  return started instanceof Promise
    ? started.then((all) => Promise.all(all))
    : Promise.all(started);
}
