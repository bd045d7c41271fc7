// Names the unfinished jobs that hold retention back in queues with `keepUnfinished`.

import { pasteable } from "@millrace/protocol";
import { counted, groupBy } from "@millrace/runtime";
import type { ClusterTraffic } from "../cluster-watch.js";
import { sumOf } from "./removal-losses.js";
import type { WorkProblem } from "./work-problems.js";
import { nameOf } from "./work-sources.js";

/** Returns one problem for each queue, which names the job that holds most. */
export function heldLogProblems({ nodes }: ClusterTraffic): WorkProblem[] {
  const all = nodes.flatMap((node) => node?.heldLogs ?? []);
  const largestFirst = all.toSorted((one, other) => other.heldBytes - one.heldBytes);
  return [...groupBy(largestFirst, ({ queue }) => queue)].flatMap(([name, [held, ...others]]) => {
    if (held === undefined) {
      return [];
    }
    const { heldBytes, jobId, offset } = held;
    const job = jobId === null ? "The job" : `The job ${JSON.stringify(jobId)}`;
    const otherBytes = counted(sumOf(others.map((it) => it.heldBytes)), "byte");
    const more =
      others.length === 0
        ? ""
        : ` Jobs in ${counted(others.length, "other partition")} hold ${otherBytes}.`;
    const command =
      jobId === null
        ? pasteable`millrace queues jobs ${name}`
        : pasteable`millrace queues job ${name} ${jobId}`;
    const trim = pasteable`millrace topics trim ${held.topic} --partition ${held.partition} --before ${offset + 1}`;
    const message = `Queue ${name} keeps its unfinished jobs. ${job} at offset ${offset} of ${nameOf(held)} holds ${counted(heldBytes, "byte")} beyond retention.ms.${more} Let it finish, or remove it. If it was removed before its turn, start a worker, or run \`${trim}\`. See why it waits: ${command}`;
    return { kind: "held-log", name, message };
  });
}
