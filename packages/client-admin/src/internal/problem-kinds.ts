// How much each kind of problem with the work matters. The commands and the dashboard all go by this table.

export interface KindOfProblem {
  /** `error`: work makes no progress. `warning`: it needs attention. `notice`: it may be as intended. */
  readonly severity: "error" | "warning" | "notice";
  /** Whether `cluster health --strict` fails for it. */
  readonly failsStrict: boolean;
  readonly title: string;
}

/** The worst comes first. */
export const problemKinds = {
  "failing-queue": { severity: "error", failsStrict: false, title: "Jobs keep failing" },
  "stalled-group": { severity: "error", failsStrict: true, title: "Work has stopped" },
  node: { severity: "warning", failsStrict: true, title: "A node needs attention" },
  "ended-hold": { severity: "warning", failsStrict: true, title: "Unread records were deleted" },
  "lost-records": { severity: "warning", failsStrict: false, title: "A group has lost records" },
  "expiring-jobs": { severity: "warning", failsStrict: true, title: "Jobs will be deleted" },
  "expiring-tombstones": {
    severity: "warning",
    failsStrict: true,
    title: "Deletions will be missed",
  },
  "expiring-history": { severity: "warning", failsStrict: false, title: "Histories will be cut" },
  "expiring-offsets": { severity: "warning", failsStrict: true, title: "Offsets will expire" },
  "dead-letters": { severity: "warning", failsStrict: true, title: "Dead letters" },
  "late-records": { severity: "warning", failsStrict: false, title: "Records came too late" },
  "abandoned-groups": { severity: "warning", failsStrict: true, title: "Groups without members" },
  "schedule-zone": { severity: "warning", failsStrict: false, title: "Ambiguous time zone" },
  unchecked: { severity: "warning", failsStrict: true, title: "Not checked" },
  "long-jobs": { severity: "notice", failsStrict: false, title: "Long jobs" },
  "held-log": { severity: "notice", failsStrict: false, title: "Expired records are still needed" },
  "waiting-jobs": { severity: "notice", failsStrict: false, title: "Jobs wait for a worker" },
  "exceeded-retention": {
    severity: "notice",
    failsStrict: false,
    title: "More than the retention",
  },
} as const satisfies Record<string, KindOfProblem>;

export type ProblemKind = keyof typeof problemKinds;
