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
  if (typeof body !== "object" || body === null) {
    return [];
  }
  const { errorCode: code } = body as { readonly errorCode?: number };
  if (code !== undefined && code !== 0) {
    return [errorName(code)];
  }
  const inner = Object.values(body).filter(Array.isArray).flat().flatMap(outcomesIn);
  return inner.length === 0 && code === 0 ? ["NONE"] : inner;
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
