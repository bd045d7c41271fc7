// Prepares the problems of the work for people: the worst first, each with a severity and a title.
// Programs get the whole list instead.

import { counted } from "@millrace/runtime";
import type { GroupHealth } from "./group-health.js";
import { ageText } from "./wait-texts.js";
import type { WorkProblem } from "./work-problems.js";

export interface ShownProblem extends Omit<WorkProblem, "kind"> {
  readonly kind: WorkProblem["kind"] | "abandoned-groups";
  /** `error`: work stands still. `warning`: it needs attention. `notice`: it may be as intended. */
  readonly severity: "error" | "warning" | "notice";
  readonly title: string;
}

/** The worst comes first. */
const kinds: Record<ShownProblem["kind"], Pick<ShownProblem, "severity" | "title">> = {
  "failing-queue": { severity: "error", title: "Jobs keep failing" },
  "stalled-group": { severity: "error", title: "Work has stopped" },
  node: { severity: "warning", title: "A node needs attention" },
  "ended-hold": { severity: "warning", title: "Unread records were deleted" },
  "expiring-jobs": { severity: "warning", title: "Jobs will be deleted" },
  "expiring-tombstones": { severity: "warning", title: "Deletions will be missed" },
  "expiring-history": { severity: "warning", title: "Histories will be cut" },
  "expiring-offsets": { severity: "warning", title: "Offsets will expire" },
  "dead-letters": { severity: "warning", title: "Dead letters" },
  "late-records": { severity: "warning", title: "Records came too late" },
  "abandoned-groups": { severity: "warning", title: "Groups without members" },
  "schedule-zone": { severity: "warning", title: "Ambiguous time zone" },
  unchecked: { severity: "warning", title: "Not checked" },
  "left-out": { severity: "notice", title: "Not all was checked" },
  "long-jobs": { severity: "notice", title: "Long jobs" },
  "held-log": { severity: "notice", title: "Expired records are still needed" },
  "waiting-jobs": { severity: "notice", title: "Jobs wait for a worker" },
  "exceeded-retention": { severity: "notice", title: "More than the retention" },
};
const order = Object.keys(kinds);

/** Up to this many groups without members have a line each. Of more, one line names this many. */
const NAMED_GROUPS_MAX = 3;

/** A queue, or a group that has failed on a record, is more than left behind. */
const isAbandoned = ({ failed, isQueue, stall }: GroupHealth): boolean =>
  stall === "no-members" && isQueue !== true && failed === undefined;

function abandonedText(groups: readonly GroupHealth[]): string {
  const recent = groups
    .toSorted((one, other) => (one.idleMs ?? Number.MAX_VALUE) - (other.idleMs ?? Number.MAX_VALUE))
    .slice(0, NAMED_GROUPS_MAX)
    .map(({ groupId, idleMs }) =>
      idleMs === undefined ? groupId : `${groupId} (${ageText(idleMs)} ago)`,
    );
  const { length } = groups.filter(({ offsetExpiry }) => offsetExpiry !== undefined);
  const expiry = length === 0 ? "" : ` The offsets of at least ${length} of them will expire.`;
  return `${counted(groups.length, "group")} have no members and are behind. The last to commit were ${recent.join(", ")}.${expiry} Start their consumers, or delete those that are no longer needed; millrace groups list shows all.`;
}

export function summaryOf(
  problems: readonly WorkProblem[],
  groups: readonly GroupHealth[],
): ShownProblem[] {
  const abandoned = groups.filter(isAbandoned);
  const merged = new Set(
    abandoned.length > NAMED_GROUPS_MAX ? abandoned.map(({ groupId }) => groupId) : [],
  );
  const isMerged = ({ kind, name }: WorkProblem): boolean =>
    name !== null && merged.has(name) && (kind === "stalled-group" || kind === "expiring-offsets");
  const lines: Omit<ShownProblem, "severity" | "title">[] = problems.filter((it) => !isMerged(it));
  if (merged.size > 0) {
    lines.push({ kind: "abandoned-groups", name: null, message: abandonedText(abandoned) });
  }
  return lines
    .sort((one, other) => order.indexOf(one.kind) - order.indexOf(other.kind))
    .map((line) => ({ ...line, ...kinds[line.kind] }));
}
