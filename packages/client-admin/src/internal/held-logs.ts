// Names the positions that hold retention back, and the groups for which it has stopped waiting.

import {
  deadLetterTopicOf,
  type HoldKind,
  type PartitionHold,
  pasteable,
} from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import type { ClusterTraffic } from "../cluster-watch.js";
import { deletedText, type GroupHealth } from "./group-health.js";
import { nameOf } from "./partition-lag.js";
import { sumOf } from "./removal-losses.js";
import type { WorkProblem } from "./work-problems.js";

/** Health has a line for this many holders. */
const LINES_MAX = 10;
/** More groups whose hold has ended share a line, which has this many names. */
const LOSSES_MAX = 3;
const NAMES_MAX = 50;

type HeldLog = PartitionHold & { readonly topic: string; readonly partition: number };

function holderText({ holder, isOfSteps, jobId, kind, others, untilMs }: PartitionHold): string {
  const state = kind === "letters" ? "failed" : untilMs === null ? "unfinished" : "expired";
  const article = state === "failed" ? "a" : "an";
  const job =
    jobId === null ? `${article} ${state} job` : `the ${state} job ${JSON.stringify(jobId)}`;
  const ofQueue = holder === "" ? job : `${job} of the queue ${holder}`;
  const more = others.length === 0 ? "" : ` and ${counted(others.length, "other group")}`;
  const group = `${holder === "" ? "a group" : `the group ${holder}`}${more}`;
  const texts: Record<HoldKind, string> = {
    jobs: ofQueue,
    letters: isOfSteps ? ofQueue : "an open dead letter",
    "reading-group": group,
    "unsubscribed-group": group,
    "idle-group": group,
    unanswered: "groups whose coordinator does not answer",
  };
  return texts[kind];
}

/** Returns a phrase such as "held from offset 120 by the group export: 3 GiB, until 2027-02-18". */
export function holdText(hold: PartitionHold, sizeText: (bytes: number) => string): string {
  const { heldBytes, isOfSteps, isOfTombstones, offset, untilMs } = hold;
  const size = sizeText(heldBytes);
  const kept = isOfTombstones
    ? `tombstones beyond delete.retention.ms${heldBytes > 0 ? ` (${size})` : ""}`
    : `${size} beyond ${isOfSteps ? "keepMs" : "retention.ms"}`;
  const end = untilMs === null ? "it is finished" : new Date(untilMs).toISOString().slice(0, 10);
  return `held from offset ${offset} by ${holderText(hold)}: ${kept}, until ${end}`;
}

const deleteCommand = (groupIds: readonly string[]): string =>
  groupIds.reduce(
    (command, groupId) => `${command} ${pasteable`${groupId}`}`,
    "millrace groups delete",
  );

function remedyOf(held: HeldLog): string {
  const { holder, isOfSteps, jobId, kind, offset, others, partition, topic, untilMs } = held;
  const [name, id] = [holder || "NAME", jobId ?? "ID"];
  const look =
    jobId === null
      ? pasteable`millrace queues jobs ${name}`
      : pasteable`millrace queues job ${name} ${jobId}`;
  const trim = pasteable`millrace topics trim ${topic} --partition ${partition} --before ${offset + 1}`;
  const groups = [name, ...others];
  // A name that begins with a dash needs a command of its own.
  const forget =
    others.length === 0 || groups.some((it) => it.startsWith("-"))
      ? pasteable`millrace groups delete ${name} --topic ${topic}`
      : `${deleteCommand(groups)} ${pasteable`--topic ${topic}`}`;
  const remedies: Record<HoldKind, string> = {
    jobs: isOfSteps
      ? `Let the job finish, or remove it (${pasteable`millrace queues remove ${name} ${id}`}). See why it waits: ${look}`
      : untilMs === null
        ? `Let the job finish, or remove it. If it was removed before its turn, start a worker, or run \`${trim}\`. See why it waits: ${look}`
        : `It will never run. Let a worker pass it, or remove it (${pasteable`millrace queues remove ${name} ${id}`}).`,
    letters: isOfSteps
      ? `Then, or on a tight disk, the job loses its steps, and a retry must repeat them. Retry it now (${pasteable`millrace queues retry ${name} ${id}`}), or drop its letter (${pasteable`millrace dead drop ${deadLetterTopicOf(name)} --id ${id}`}).`
      : `Retry the letters (${pasteable`millrace dead replay ${topic}`}), or remove them (${pasteable`millrace dead drop ${topic}`}).`,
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
  const named = all.slice(0, all.length > LOSSES_MAX ? 1 : LOSSES_MAX);
  const rest = [...new Set(all.slice(named.length).map(({ groupId }) => groupId))];
  const listed = rest.filter((groupId) => !groupId.startsWith("-")).slice(0, NAMES_MAX);
  const more = `Retention has deleted unread records of ${counted(rest.length, "other group")}. The next run of each names its remedy. If they are no longer needed: ${deleteCommand(listed)}`;
  return [
    ...named.map(({ groupId, message }) => ({ name: groupId, message })),
    ...(rest.length > 0 ? [{ name: null, message: more }] : []),
  ].map((problem) => ({ kind: "ended-hold", ...problem }));
}

/** Names the groups that have lost records to a retention or a trim which has not waited for them. */
export function lostRecordProblems(
  { nodes }: ClusterTraffic,
  groups: readonly GroupHealth[],
): WorkProblem[] {
  const ended = new Set(nodes.flatMap((node) => node?.endedHolds ?? []).map((it) => it.groupId));
  const all = groups.filter(
    ({ groupId, hasLostRecords, stall }) =>
      hasLostRecords && stall !== "ended-hold" && !ended.has(groupId),
  );
  const named = all.slice(0, all.length > LOSSES_MAX ? 1 : LOSSES_MAX);
  const more = `Records were deleted before ${counted(all.length - named.length, "other group")} had read them; millrace groups list names all.`;
  return [
    ...named.map(({ deleted = 0, groupId }) => ({
      name: groupId,
      message: `${deletedText(groupId, deleted)} Raise the retention, or let the group keep up. Its next commit, a reset of its offsets or its deletion ends this warning.`,
    })),
    ...(all.length > named.length ? [{ name: null, message: more }] : []),
  ].map((problem) => ({ kind: "lost-records", ...problem }));
}
