// The claims of docs/guarantees.md and docs/reference/recovery.md. Every check of the suite names one.

export type Guarantee =
  | "Every record is accounted for"
  | "No acknowledged record is lost"
  | "No record is stored twice"
  | "A record id is stored once"
  | "Order is kept"
  | "Consumers read only committed records"
  | "A group processes every record"
  | "A transaction is whole"
  | "A key is linearizable"
  | "A queue finishes every job"
  | "A queue keeps its pause and its rate limit"
  | "A healthy worker keeps its job"
  | "A caller gets its own job's result"
  | "A delayed record arrives once"
  | "A schedule's run arrives once"
  | "A stream application counts each record once"
  | "A table has the latest value of each key"
  | "Corruption is never served"
  | "The cluster heals"
  | "The balancer never shrinks an ISR"
  | "A restore equals a power cut"
  | "Every kept backup verifies and restores"
  | "A planned promotion loses and repeats nothing"
  | "A consistent promotion equals a power cut"
  | "An immediate promotion keeps a prefix of each partition"
  | "A reversal keeps the records that never arrived"
  | "A mirror equals its source"
  | "An id has one meaning"
  | "Replicas never differ"
  | "A cursor never silently skips or repeats";

/** A restore or a promotion, after which another log continues the history. */
export interface Fork {
  readonly guarantee: Guarantee;
  /** Everything that was acknowledged before this virtual time survives. */
  readonly safeBeforeMs: number;
  /** All partitions end at one moment. */
  readonly isOneMoment: boolean;
  /** The promotion has said that the delayed records stayed at the source. */
  readonly lacksDelayed?: boolean;
}

/** A guarantee does not hold. */
export class Violation extends Error {
  constructor(guarantee: Guarantee, detail: string) {
    super(`"${guarantee}": ${detail}`);
  }
}

/** A guarantee does not hold yet. It is a violation if it outlasts the checker's timeout. */
export class Shortfall extends Violation {}

/** Demands something that waiting cannot bring about. */
export function demand(guarantee: Guarantee, isKept: boolean, detail: string): void {
  if (!isKept) {
    throw new Violation(guarantee, detail);
  }
}

/** Demands something that may take time. */
export function demandSoon(guarantee: Guarantee, isKept: boolean, detail: string): void {
  if (!isKept) {
    throw new Shortfall(guarantee, detail);
  }
}

/** Returns the first difference between two lists, in words; "" if they are equal. */
export function difference(found: readonly string[], expected: readonly string[]): string {
  const index = [...expected, undefined].findIndex((line, at) => line !== found[at]);
  return index < 0 ? "" : `expected ${expected[index]}, found ${found[index]}`;
}

/** Returns how often each value occurs. */
export function countValues(
  records: readonly { readonly value: string | null }[],
): Map<string | null, number> {
  const counts = new Map<string | null, number>();
  for (const { value } of records) {
    counts.set(value, (counts.get(value) ?? 0) + 1);
  }
  return counts;
}
