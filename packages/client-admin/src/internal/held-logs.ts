// Names the positions that hold retention back, and the groups for which it has stopped waiting.

import { type HoldKind, type PartitionHold, pasteable } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import type { ClusterTraffic } from "../cluster-watch.js";
import { nameOf } from "./partition-lag.js";
import { sumOf } from "./removal-losses.js";
import type { WorkProblem } from "./work-problems.js";

/** Health has a line for this many holders, and for as many groups whose hold has ended. */
const LINES_MAX = 10;

type HeldLog = PartitionHold & { readonly topic: string; readonly partition: number };

function holderText({ holder, jobId, kind }: PartitionHold): string {
  const job = jobId === null ? "an unfinished job" : `the unfinished job ${JSON.stringify(jobId)}`;
  const group = holder === "" ? "a group" : `the group ${holder}`;
  const texts: Record<HoldKind, string> = {
    jobs: holder === "" ? job : `${job} of the queue ${holder}`,
    letters: "an open dead letter",
    "reading-group": group,
    "unsubscribed-group": group,
    "idle-group": group,
    unanswered: "groups whose coordinator does not answer",
  };
  return texts[kind];
}

/** Returns a phrase such as "held from offset 120 by the group export: 3 GiB, until 2027-02-18". */
export function holdText(hold: PartitionHold, sizeText: (bytes: number) => string): string {
  const { heldBytes, isOfTombstones, offset, untilMs } = hold;
  const kept = isOfTombstones
    ? "tombstones beyond delete.retention.ms"
    : `${sizeText(heldBytes)} beyond retention.ms`;
  const end = untilMs === null ? "it is finished" : new Date(untilMs).toISOString().slice(0, 10);
  return `held from offset ${offset} by ${holderText(hold)}: ${kept}, until ${end}`;
}

function remedyOf({ holder, jobId, kind, offset, partition, topic }: HeldLog): string {
  const name = holder || "NAME";
  const look =
    jobId === null
      ? pasteable`millrace queues jobs ${name}`
      : pasteable`millrace queues job ${name} ${jobId}`;
  const trim = pasteable`millrace topics trim ${topic} --partition ${partition} --before ${offset + 1}`;
  const forget = pasteable`millrace groups delete ${name} --topic ${topic}`;
  const remedies: Record<HoldKind, string> = {
    jobs: `Let the job finish, or remove it. If it was removed before its turn, start a worker, or run \`${trim}\`. See why it waits: ${look}`,
    letters: `Retry the letters (${pasteable`millrace dead replay ${topic}`}), or remove them (${pasteable`millrace dead drop ${topic}`}).`,
    "reading-group": `Let the group catch up. See why it is behind: ${pasteable`millrace groups describe ${name}`}`,
    "unsubscribed-group": `No member reads that topic. If none will: ${forget}`,
    "idle-group": `Run the group's consumers. If it no longer needs that topic: ${forget}`,
    unanswered: "Retention goes on when all brokers run, and have this release.",
  };
  return remedies[kind];
}

const bytesText = (bytes: number): string => counted(bytes, "byte");

/** Returns one problem for each of the largest holders of a topic, which names the partition with the most bytes. */
export function heldLogProblems({ nodes }: ClusterTraffic): WorkProblem[] {
  const all = nodes.flatMap((node) => node?.heldLogs ?? []);
  const largestFirst = all.toSorted((one, other) => other.heldBytes - one.heldBytes);
  const byHolder = Map.groupBy(largestFirst, ({ holder, topic }) => `${topic} ${holder}`);
  const lists = [...byHolder.values()];
  const named = lists.slice(0, LINES_MAX).flatMap(([held, ...others]): WorkProblem | [] => {
    if (held === undefined) {
      return [];
    }
    const otherBytes = sumOf(others.map((it) => it.heldBytes));
    const more =
      others.length === 0
        ? ""
        : ` So are ${otherBytes > 0 ? bytesText(otherBytes) : "tombstones"} in ${counted(others.length, "other partition")}.`;
    const message = `The log of ${nameOf(held)} is ${holdText(held, bytesText)}.${more} ${remedyOf(held)}`;
    return { kind: "held-log", name: held.holder || held.topic, message };
  });
  const rest = lists.slice(LINES_MAX).flat();
  const topics = counted(new Set(rest.map(({ topic }) => topic)).size, "topic");
  const message = `Other holders keep ${bytesText(sumOf(rest.map((it) => it.heldBytes)))} of expired records in ${topics}. millrace topics describe names them.`;
  return rest.length === 0 ? named : [...named, { kind: "held-log", name: null, message }];
}

export function endedHoldProblems({ nodes }: ClusterTraffic): WorkProblem[] {
  const all = nodes.flatMap((node) => node?.endedHolds ?? []);
  const named = all.slice(0, LINES_MAX);
  const rest = new Set(all.slice(LINES_MAX).map(({ groupId }) => groupId)).size;
  const more = `Retention has deleted unread records of ${counted(rest, "other group")}. Delete the groups that are no longer needed; millrace groups list shows all.`;
  return [
    ...named.map(({ groupId, message }) => ({ name: groupId, message })),
    ...(rest > 0 ? [{ name: null, message: more }] : []),
  ].map((problem) => ({ kind: "ended-hold", ...problem }));
}
