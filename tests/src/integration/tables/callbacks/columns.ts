import type { Cell, Row } from "../table.js";

export const columns = {
  context: "runs in its caller's context",
  hang: "is named if it hangs",
  ownCaller: "does not wait for itself in silence",
  calls: "has every call during a shutdown",
  reader: "keeps a reader that it has opened",
  cutOff: "learns that its reader is cut off",
  halfDone: "stores nothing after its endless reader is cut off",
  service: "lets the program's later run stop at once, and without an error",
  unlimited: "learns of a cut-off run under a close without a limit",
  failure: "uses no attempt for a failure that a shutdown causes",
  commit: "ends after its commit",
  shortened: "is ended by a later timeout",
  unshortened: "is not ended by a later default",
  reaction: "can react to the default abort",
  earlyAbort: "can react to abortAfterMs",
  repeat: "repeats with a warning after a rebalance's abort",
  grace: "finishes within rebalanceGraceMs",
  tick: "starts with the others in one tick",
} as const;

export type Cells = Partial<Record<keyof typeof columns, Cell>>;

/** @param otherwise why the remaining rules do not apply */
export const rowOf = (covers: readonly string[], cells: Cells, otherwise: string): Row => ({
  covers,
  cells: Object.fromEntries(
    Object.entries(columns).map(([key, column]) => [
      column,
      cells[key as keyof Cells] ?? otherwise,
    ]),
  ),
});
