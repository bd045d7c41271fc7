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

type Column = keyof typeof columns;

export type Cells = Partial<Record<Column, Cell>>;

/** The rules for running work that a shutdown waits for. */
export const ofShutdown = ["calls", "reader", "cutOff", "halfDone", "service"] as const;
export const ofCommit = ["commit", "unshortened"] as const;
export const ofAttempts = ["unlimited", "failure"] as const;
export const ofAbort = ["reaction", "earlyAbort"] as const;
export const ofRebalance = ["repeat", "grace"] as const;

/** Returns the cells that say why these rules do not apply. */
export const excuse = (keys: readonly Column[], reason: string): Cells =>
  Object.fromEntries(keys.map((key) => [key, reason]));

export const withoutSignal = excuse([...ofAbort, ...ofRebalance], "It gets no signal.");

/** No cell has a default, so the table's test finds a rule that a row has forgotten. */
export const rowOf = (covers: readonly string[], cells: Cells): Row => ({
  covers,
  cells: Object.fromEntries(
    Object.entries(cells).map(([key, cell]) => [columns[key as Column], cell]),
  ),
});
