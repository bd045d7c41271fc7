// The faults that keep a mirror from working. Listings, health and metrics all show this one list.

import {
  isMillraceError,
  MillraceError,
  pasteable,
  type ResponseOf,
  reasonOf,
} from "@millrace/protocol";
import { type Clock, printable } from "@millrace/runtime";

/** Whether only an operator can end a problem of each cause. */
const needsOperator = {
  unreachable: false,
  stalled: false,
  login: true,
  trimmed: true,
  diverged: true,
  recreated: true,
  deleted: true,
  conflict: true,
  other: false,
};
export type Cause = keyof typeof needsOperator;
export const causes = Object.keys(needsOperator) as readonly Cause[];

export type Problem = ResponseOf<"describeMirrors">["mirrors"][number]["problems"][number];

/** Returns whether waiting cannot end the problem. A later release may report an unknown cause. */
export const isIncurable = ({ cause }: Problem): boolean => needsOperator[cause as Cause] === true;

/** Shorter failures are normal while leaders change. */
const GRACE_MS = 3_000;
const MESSAGE_LENGTH_MAX = 1_000;

/** A fault that the mirror has found in its source. */
export const fault = (cause: Cause, message: string): MillraceError =>
  new MillraceError("POLICY_VIOLATION", message, { details: { mirrorCause: cause } });

/** Returns the remedy for a topic that cannot follow its source any further. */
export const startOver = (topic: string): string =>
  `promote the mirror with --now to keep this copy, or save the records that only this copy has, and then copy the topic again: ${pasteable`millrace topics delete ${topic}`}`;

/** Returns whether this cluster refuses what the source has, whatever the number of attempts. */
export const isRefusal = (error: unknown): boolean =>
  isMillraceError(error) &&
  /^(INVALID_(?!UPDATE)|POLICY|INCONSISTENT_GROUP|GROUP_ID|OFFSET_METADATA|THROTTLING)/.test(
    error.code,
  );

export function causeOf(error: unknown): Cause {
  if (!isMillraceError(error)) {
    return "other";
  }
  const { code, details } = error;
  if (/AUTHENTICATION|AUTHORIZATION|SASL/.test(code)) {
    return "login";
  }
  const isAway = /CONNECTION_FAILED|NETWORK|TIMED_OUT|(BROKER|LEADER)_NOT_AVAILABLE/.test(code);
  return (details["mirrorCause"] as Cause | undefined) ?? (isAway ? "unreachable" : "other");
}

interface Failure extends Problem {
  readonly sinceMs: number;
  isCurrent: boolean;
}

/** The current failures of one loop, by subject. */
export class Problems {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #failures = new Map<string, Failure>();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#failures.size === 0;
  }

  /** Returns the failures that have lasted. */
  list(): Problem[] {
    const dueMs = this.#clock.monotonicMs() - GRACE_MS;
    return [...this.#failures.values()]
      .filter(({ sinceMs }) => sinceMs <= dueMs)
      .map(({ cause, message, subject }) => ({ cause, subject, message }));
  }

  report(subject: string, error: unknown): void {
    const sinceMs = this.#failures.get(subject)?.sinceMs ?? this.#clock.monotonicMs();
    const message = printable(reasonOf(error), MESSAGE_LENGTH_MAX);
    const failure = { cause: causeOf(error), subject, message, sinceMs, isCurrent: true };
    this.#failures.set(subject, failure);
  }

  clear(subject: string): void {
    this.#failures.delete(subject);
  }

  /** Runs `work` and reports its failure. Returns whether it succeeded. */
  async attempt(subject: string, work: () => unknown): Promise<boolean> {
    try {
      await work();
      return true;
    } catch (error) {
      this.report(subject, error);
      return false;
    }
  }

  /** Ends a pass of attempts: forgets the failures that were not reported again. */
  endPass(): void {
    for (const [subject, failure] of this.#failures) {
      if (failure.isCurrent) {
        failure.isCurrent = false;
      } else {
        this.#failures.delete(subject);
      }
    }
  }
}
