// The outcome of each change of a request, for the audit log. A successful change must not look
// refused because another one was.

import { errorName, type WireErrorName } from "@millrace/protocol";

export interface Outcome {
  readonly changes: readonly string[];
  readonly error: WireErrorName;
  /** None of them took effect. */
  readonly isRefused: boolean;
}

/**
 * Returns the outcome of each entry in a response's lists, in order, or a single one for the whole
 * request.
 */
export function outcomesIn(body: unknown): readonly WireErrorName[] {
  const outcomes: WireErrorName[] = [];
  addOutcomes(body, outcomes);
  return outcomes;
}

/** Adds to one list, because a response can have 100,000 entries. */
function addOutcomes(body: unknown, outcomes: WireErrorName[]): void {
  if (typeof body !== "object" || body === null) {
    return;
  }
  const { errorCode: code } = body as { readonly errorCode?: number };
  if (code !== undefined && code !== 0) {
    outcomes.push(errorName(code));
    return;
  }
  const countBefore = outcomes.length;
  for (const list of Object.values(body).filter(Array.isArray)) {
    for (const entry of list) {
      addOutcomes(entry, outcomes);
    }
  }
  if (code === 0 && outcomes.length === countBefore) {
    outcomes.push("NONE");
  }
}

/** The changes, sorted by what became of them. */
export function byOutcome(
  changes: readonly string[],
  outcomes: readonly WireErrorName[],
): readonly Outcome[] {
  const errors = [...new Set(outcomes)];
  const [error = "NONE", ...others] = errors;
  if (others.length === 0) {
    return [{ changes, error, isRefused: error !== "NONE" }];
  }
  if (outcomes.length === changes.length) {
    return errors.map((each) => ({
      changes: changes.filter((_, index) => outcomes[index] === each),
      error: each,
      isRefused: each !== "NONE",
    }));
  }
  // Some requests name a topic, and are answered for each partition.
  const done = outcomes.filter((each) => each === "NONE").length;
  return [
    {
      changes: [...changes, `${done} of ${outcomes.length} parts done`],
      error: errors.find((each) => each !== "NONE") ?? "NONE",
      isRefused: done === 0,
    },
  ];
}
