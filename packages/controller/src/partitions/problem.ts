// A problem that health reports, and the codes of all kinds.

export interface ClusterProblem {
  /**
   * `error`: clients cannot do something. `warning`: one more failure may be too many. `notice`:
   * nothing to do, or not at once.
   */
  readonly severity: "error" | "warning" | "notice";
  /** The problem and its remedy. */
  readonly message: string;
  /** The kind of the problem, for programs. */
  readonly code?: string | undefined;
}

export const problemCodes = [
  "config-differs",
  "config-local",
  "config-missing",
  "config-undecided",
] as const;

export interface Problem extends ClusterProblem {
  readonly code: (typeof problemCodes)[number];
}
