// Describes the wrong clocks that one broker can see. Pure.

import type { ClusterProblem } from "@millrace/controller";
import type { NodeId } from "@millrace/protocol";
import { describeSkew } from "@millrace/runtime";
import { areNear, type ClockReport } from "./cluster-clock.js";

const REMEDY = "check the time service (NTP)";

const problem = (severity: ClusterProblem["severity"], message: string): ClusterProblem => ({
  code: "wrong-clock",
  severity,
  message,
});

export function clockProblems(ownId: NodeId, report: ClockReport): ClusterProblem[] {
  const { jumpedMs, othersAheadMs, ownAheadMs } = report;
  const clocks = [[ownId, ownAheadMs] as const, ...othersAheadMs].sort(([a], [b]) => a - b);
  if (clocks.length === 1) {
    const message = `The clock of broker ${ownId} has jumped, and is ${describeSkew(jumpedMs)} its former time. For an hour after the jump, the broker deletes data by that former time: if the new time is wrong, correct it now.`;
    return areNear(jumpedMs, 0) ? [] : [problem("notice", message)];
  }
  const [, agreedMs] =
    clocks.find(
      ([, ms]) => 2 * clocks.filter(([, it]) => areNear(it, ms)).length > clocks.length,
    ) ?? [];
  if (agreedMs === undefined) {
    const byTime = clocks.toSorted(([, one], [, other]) => one - other);
    const [[earliest, earliestMs], [latest, latestMs]] = [byTime[0], byTime.at(-1)] as [
      (typeof clocks)[number],
      (typeof clocks)[number],
    ];
    const message = `The clock of broker ${latest} is ${describeSkew(latestMs - earliestMs)} that of broker ${earliest}, and no majority says which is right. Data is deleted only by a time that most brokers have reached: ${REMEDY} of both.`;
    return [problem("warning", message)];
  }
  return clocks
    .filter(([, ms]) => !areNear(ms, agreedMs))
    .map(([nodeId, ms]) =>
      problem(
        "warning",
        `The clock of broker ${nodeId} is ${describeSkew(ms - agreedMs)} the other brokers' clocks. It goes by their time, except for tokens and links: ${REMEDY} of its machine.`,
      ),
    );
}
