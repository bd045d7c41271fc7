// Prepares the problems of the work for people: the worst first, each with a severity and a title.
// Programs get the whole list instead.

import { counted } from "@millrace/runtime";
import type { GroupHealth } from "./group-health.js";
import { type KindOfProblem, type ProblemKind, problemKinds } from "./problem-kinds.js";
import { ageText } from "./wait-texts.js";
import type { WorkProblem } from "./work-problems.js";

export interface ShownProblem extends Omit<WorkProblem, "kind">, KindOfProblem {
  readonly kind: ProblemKind;
}

const order = Object.keys(problemKinds);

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
  const lines: Omit<ShownProblem, keyof KindOfProblem>[] = problems.filter((it) => !isMerged(it));
  if (merged.size > 0) {
    lines.push({ kind: "abandoned-groups", name: null, message: abandonedText(abandoned) });
  }
  const deserted = new Set<string | null>(
    groups.filter((it) => it.verdict?.reason === "no-worker-for-retry").map((it) => it.groupId),
  );
  return lines
    .sort((one, other) => order.indexOf(one.kind) - order.indexOf(other.kind))
    .map((line) => ({
      ...line,
      ...problemKinds[line.kind],
      ...(line.kind === "failing-queue" &&
        deserted.has(line.name) && { title: "Retries have no worker" }),
    }));
}
