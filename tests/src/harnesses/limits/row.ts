// The form of a limit's row, and the helpers that fill one.

import type { Rig } from "../rig/rig.js";

export interface Filled {
  /** Lists or counts the items as a user would, and rejects if some are missing. */
  readonly list: () => Promise<unknown>;
  /** Resolves if the items work after a kill, and is repeated until then. Default: `list`. */
  readonly works?: () => Promise<unknown>;
  /** Further figures, for the row's line. */
  readonly remark?: string;
}

export interface Row {
  readonly limit: number;
  /** Further arguments of the brokers. */
  readonly flags?: readonly string[];
  /** Runs before `fill`. The returned function writes items into the data directories of the stopped brokers. */
  store?(rig: Rig, count: number): Promise<(directories: readonly string[]) => Promise<void>>;
  /** Brings new brokers to `count` items. The rig closes its clients afterwards. */
  fill(rig: Rig, count: number): Promise<Filled>;
}

export const PATIENCE = { pollMs: 200, timeoutMs: 900_000 } as const;

/** Calls `work` for each number below `count`, with so many calls at a time. */
export async function each(
  count: number,
  atOnce: number,
  work: (index: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < count) {
      await work(next++);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, caller));
}

/** Calls `work` with lists of the numbers below `count`. */
export const inLists = (
  count: number,
  size: number,
  work: (indexes: number[]) => Promise<unknown>,
): Promise<void> =>
  each(Math.ceil(count / size), 4, (list) =>
    work(Array.from({ length: Math.min(size, count - list * size) }, (_, at) => list * size + at)),
  );

export function expectCount(what: string, found: number, count: number): void {
  if (found !== count) {
    throw new Error(`there are ${found} ${what}, and not ${count}`);
  }
}

const toldCodes = new Set<string | undefined>(["CLOSED"]);

/** For work that runs until its client closes. It prints each kind of failure once. */
export function inBackground(work: Promise<unknown>): void {
  work.catch((error: { code?: string }) => {
    if (!toldCodes.has(error.code)) {
      toldCodes.add(error.code);
      console.error(error);
    }
  });
}
