// Work on long lists, done in slices so that one request cannot block the event loop. A broker
// that is blocked misses its heartbeats, and loses its leaderships.
//
// These functions stay synchronous until the work has used up its turn. Ordinary requests therefore
// allocate no promise, and take effect before the next request of their connection.

import type { Sliced } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import type { Access } from "../security/access.js";
import type { Caller, Steps } from "./caller.js";

/** The list entries between two looks at the clock, and those that a sliced handler gets at once. */
export const SLICE_ENTRIES = new Budget("request.slice.entries", 100);
const SLICES_OF_LONG_LIST = 10;
/** The size of a usual entry, such as a partition of a fetch. */
const ENTRY_BYTES = 32;

/** A message with more entries than this is long. */
export const longListEntries = (): number => SLICES_OF_LONG_LIST * SLICE_ENTRIES.limit;

/** Returns whether a body, without its record batches, is as large as a long list. */
export const isLongBody = (bytes: number): boolean => bytes > ENTRY_BYTES * longListEntries();

/**
 * Returns whether a message's lists together are long.
 * @param depth how many levels of lists within lists count too
 */
export function hasLongList(body: object, depth = 0): boolean {
  return roomAfter(body, depth, longListEntries()) < 0;
}

/** Subtracts the entries of the lists from `room`, until none is left. */
function roomAfter(body: unknown, depth: number, room: number): number {
  if (typeof body !== "object" || ArrayBuffer.isView(body)) {
    return room;
  }
  let left = room;
  for (const name in body) {
    const field: unknown = body[name as keyof typeof body];
    if (Array.isArray(field)) {
      left -= field.length;
      for (let index = 0; depth > 0 && left >= 0 && index < field.length; index++) {
        left = roomAfter(field[index], depth - 1, left);
      }
    }
  }
  return left;
}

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

/** Converts each entry, and pauses after each slice. */
export function* convertEach<Entry, Result>(
  entries: Iterable<Entry>,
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

/** Runs a check of the caller's rights, and runs it again if they have changed during its pauses. */
export function* withStableRights<T>(access: Access, check: () => Sliced<T>): Sliced<T> {
  for (;;) {
    const { rules } = access;
    const result = yield* check();
    if (access.rules === rules) {
      return result;
    }
  }
}
