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

/** docs/reference/cluster.md has a row for each. */
export const problemCodes = [
  "stalled-disk",
  "failing-disk",
  "slow-disk",
  "unreachable",
  "broken-link",
  "cut-off",
  "recovering",
  "no-controller",
  "offline",
  "replicas-lost",
  "records-lost",
  "records-set-aside",
  "unclean-election",
  "below-minimum",
  "disk-full",
  "hold-fills-disk",
  "broker-down",
  "node-refused",
  "wrong-clock",
  "stalled",
  "loading",
  "catching-up",
  "listener-missing",
  "no-spare-replica",
  "drain-stopped",
  "moving",
  "single-replica",
  "repair",
  "uneven",
  "config-differs",
  "config-local",
  "config-missing",
  "config-undecided",
  "source-not-blocked",
  "acls-undecided",
] as const;

export interface Problem extends ClusterProblem {
  readonly code: (typeof problemCodes)[number];
}
