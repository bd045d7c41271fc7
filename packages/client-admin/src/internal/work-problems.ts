// Describes what the checks on groups, dead letters and histories have found, with the remedies.

import { pasteable, wakesQueueOf } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import type { TopicStats } from "../cluster/stats.js";
import type { ClusterTraffic } from "../cluster-watch.js";
import type { DeadLetterCount } from "./dead-letter-counts.js";
import { type GroupHealth, missingTopicsText, type OffsetExpiry } from "./group-health.js";
import { verdictsOn } from "./partition-lag.js";
import type { ProblemKind } from "./problem-kinds.js";
import { ageText, failureText, startWorkersText, waitText } from "./wait-texts.js";

export interface WorkProblem {
  readonly kind: Exclude<ProblemKind, "abandoned-groups">;
  /** The group, the topic or the schedule; null when the problem concerns several. */
  readonly name: string | null;
  readonly message: string;
}

/** `queues delete` takes the topic along, so it is advised only if no other group reads that. */
function deletionAdvice({ groupId, topics }: GroupHealth, all: readonly GroupHealth[]): string {
  const owner = all.find((it) => it.isQueue && wakesQueueOf(it.groupId) === groupId);
  if (owner !== undefined) {
    return `The workers of the queue ${owner.groupId} also run its wake jobs.`;
  }
  if (!topics.includes(groupId)) {
    return `If the queue is no longer needed: ${pasteable`millrace groups delete ${groupId}`}`;
  }
  if (all.some((it) => it.groupId !== groupId && it.topics.includes(groupId))) {
    return `If the queue is no longer needed, keep its topic for other groups: ${pasteable`millrace groups delete ${groupId} --keep-topic`}`;
  }
  // A group that could not be checked may read it too, so either command could be wrong.
  return all.some(({ failure }) => failure !== null)
    ? ""
    : `If the queue is no longer needed: ${pasteable`millrace queues delete ${groupId}`}`;
}

function memberlessMessage(group: GroupHealth, all: readonly GroupHealth[]): string {
  const { failed, groupId, isQueue, lag, lagMs, verdict } = group;
  const behind = `${counted(lag ?? 0, "record")}${lagMs === null ? "" : ` (${ageText(lagMs)})`}`;
  if (isQueue) {
    return `Queue ${groupId} has no workers and is ${behind} behind. ${startWorkersText(groupId, verdict)} ${deletionAdvice(group, all)}`.trimEnd();
  }
  // A group that was not checked may be a queue.
  const otherwise = isQueue === false ? ", or delete the group if it is no longer needed" : "";
  // A consumer that crashes on a record is outside its group for most of the time.
  const failure = failed && verdictsOn([failed]).find(({ reason }) => reason === "retrying");
  const suspect = failure ? ` ${failureText(failure)}, and may be what ends them.` : "";
  return `Group ${groupId} has no members and is ${behind} behind. Start its consumers${otherwise}.${suspect}`;
}

function extentText({ isQueue, lag, stuck, unmoved }: GroupHealth): string {
  if (isQueue) {
    return lag ? ` ${counted(lag, "job")} ${lag === 1 ? "is" : "are"} unfinished.` : "";
  }
  const others = ((stuck ?? unmoved)?.length ?? 1) - 1;
  const rest = others === 0 ? "" : `, and stuck in ${counted(others, "other partition")}`;
  return ` The group is ${counted(lag ?? 0, "record")} behind${rest}.`;
}

function waitProblems(group: GroupHealth, all: readonly GroupHealth[]): WorkProblem[] {
  const { groupId: name, missingTopics = [], stall, verdict } = group;
  if (stall === "no-members" || stall === "missing-topic") {
    const message =
      stall === "no-members"
        ? memberlessMessage(group, all)
        : missingTopicsText(name, missingTopics);
    return [{ kind: "stalled-group", name, message }];
  }
  if (!verdict?.level) {
    return [];
  }
  const notice = verdict.reason === "running" ? "long-jobs" : "waiting-jobs";
  const kind = ({ stalled: "stalled-group", failing: "failing-queue", notice } as const)[
    verdict.level
  ];
  return [{ kind, name, message: waitText(name, verdict, extentText(group)) }];
}

function expiryMessage(groupId: string, { inMs, isByAge }: OffsetExpiry): string {
  const when = isByAge
    ? `in ${ageText(inMs)}, by offsets.retention.minutes`
    : `when retention has deleted the records that they point to and the broker runs short of memory for groups${inMs > 0 ? `, in ${ageText(inMs)} at the earliest` : ""}`;
  return `The offsets of the idle group ${groupId} expire ${when}. ${isByAge ? "It then starts like a new group, and may repeat or skip records" : "Its next run then fails"}. Run its consumers before that, or delete the group.`;
}

function lettersMessage(count: DeadLetterCount, open: number): string {
  const { deleted, hasSteps, isExpiring, isGuessed, isUpperBound, topic } = count;
  const letters = `${isUpperBound ? "up to " : ""}${counted(open, "open dead letter")}`;
  // The verbs are those of the dashboard's buttons.
  const remedies = `Retry them (${pasteable`millrace dead replay ${topic}`}), or remove them (${pasteable`millrace dead drop ${topic}`})`;
  const advice = isExpiring
    ? `The oldest is past half the topic's retention.ms, which will delete it. ${remedies}, or raise that setting.`
    : `${remedies}.`;
  const lost = deleted
    ? ` Retention or a trim has deleted up to ${counted(deleted, "open letter")}.`
    : "";
  const steps = hasSteps
    ? " A failed job loses its stored steps after 45 days, or on a tight disk."
    : "";
  const guess = isGuessed
    ? ` No reader has declared it as its dead-letter topic. Confirm that it is one (${pasteable`millrace topics role ${topic} --set letters`}), or let retention delete its records (${pasteable`millrace topics role ${topic} --clear`}).`
    : "";
  return `Topic ${topic} has ${letters}. ${advice}${steps}${lost}${guess}`;
}

export function problemsOf(
  groups: readonly GroupHealth[],
  deadLetters: readonly DeadLetterCount[],
): readonly WorkProblem[] {
  const problems = groups.flatMap((group) => waitProblems(group, groups));
  for (const { groupId, lag } of groups.filter(({ isUncertain }) => isUncertain)) {
    const message = `Group ${groupId} may have stalled: it is ${counted(lag ?? 0, "record")} behind without a recent commit. The age of these records is unknown.`;
    problems.push({ kind: "unchecked", name: groupId, message });
  }
  for (const { expiringTopics = [], groupId } of groups) {
    for (const topic of expiringTopics) {
      const message = `Queue ${groupId} has jobs older than half the retention.ms of ${topic}, which will delete them. Finish the jobs, raise that setting, or keep them: ${pasteable`millrace queues keep-unfinished ${groupId}`}`;
      problems.push({ kind: "expiring-jobs", name: groupId, message });
    }
  }
  for (const { expiringTombstones = [], groupId } of groups) {
    for (const topic of expiringTombstones) {
      const message = `Group ${groupId} is behind by more than half the delete.retention.ms of ${topic}. After that time, compaction removes tombstones, and the group misses deleted keys. Let it catch up, or raise that setting.`;
      problems.push({ kind: "expiring-tombstones", name: groupId, message });
    }
  }
  for (const { groupId, offsetExpiry } of groups) {
    if (offsetExpiry !== undefined) {
      const message = expiryMessage(groupId, offsetExpiry);
      problems.push({ kind: "expiring-offsets", name: groupId, message });
    }
  }
  for (const { groupId: name, lateWarnings = [] } of groups) {
    problems.push(
      ...lateWarnings.map((message) => ({ kind: "late-records", name, message }) as const),
    );
  }
  for (const count of deadLetters) {
    const { failure, open, topic } = count;
    if (open === null) {
      const message = `The dead letters in ${topic} could not be counted: ${failure}`;
      problems.push({ kind: "unchecked", name: null, message });
    } else if (open > 0) {
      problems.push({ kind: "dead-letters", name: topic, message: lettersMessage(count, open) });
    }
  }
  const [first, ...others] = groups.filter(({ failure }) => failure !== null);
  if (first !== undefined) {
    const rest = others.length === 0 ? "" : ` and ${counted(others.length, "other group")}`;
    const message = `The lag of ${first.groupId}${rest} could not be read: ${first.failure}`;
    problems.push({ kind: "unchecked", name: null, message });
  }
  return problems;
}

/** Names the topics with `key.index` whose inherited retention is about to delete records. */
export const historyProblems = (topics: readonly TopicStats[]): WorkProblem[] =>
  topics.flatMap(({ historyExpiresBy: key, name }) => {
    if (key === undefined) {
      return [];
    }
    const message = `Topic ${name} has key.index, and its inherited ${key} deletes the oldest records of its keys soon. Give it a limit of its own, or keep the histories: ${pasteable`millrace topics alter ${name} --set ${key}=-1`}`;
    return { kind: "expiring-history", name, message };
  });

/** Names the older topics whose segments are too large for their retention. */
export function retentionProblems({ nodes }: ClusterTraffic): WorkProblem[] {
  const exceeded = nodes.flatMap((node) => node?.exceededRetention ?? []);
  return Array.from(new Map(exceeded.map(({ key, topic }) => [topic, key])), ([name, key]) => {
    const setting = key === "retention.ms" ? "segment.ms=1h" : "segment.bytes=16MiB";
    const message = `Topic ${name} keeps far more than its ${key}, because only whole segments are deleted. Any change of its retention makes new segments fit it, and so does a limit of their own: ${pasteable`millrace topics alter ${name} --set ${setting}`}`;
    return { kind: "exceeded-retention", name, message };
  });
}
