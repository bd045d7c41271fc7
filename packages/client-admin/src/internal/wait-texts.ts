// The words for each reason of a wait: a short explanation, and health's line with its remedy.

import { type LateRecords, pasteable, type WaitReason } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { nameOf, type PartitionVerdict, verdictsOn } from "./partition-lag.js";

export function ageText(ms: number): string {
  const minutes = Math.floor(ms / 60_000);
  if (minutes < 120) {
    return minutes < 1 ? `${Math.floor(ms / 1000)} s` : `${minutes} min`;
  }
  return minutes < 2_880 ? `${Math.floor(minutes / 60)} h` : `${Math.floor(minutes / 1_440)} d`;
}

export const lateRecordsText = ({ count, lastAtMs, topic }: LateRecords, nowMs: number): string =>
  `${counted(count, "record")} of ${topic} came too late for a window or a join, the last ${ageText(Math.max(0, nowMs - lastAtMs))} ago.`;

interface Subject extends PartitionVerdict {
  readonly groupId: string;
  /** "Group NAME" or "Queue NAME". */
  readonly name: string;
  readonly place: string;
  readonly time: string;
}

/** The finding, and its remedy. */
type Line = (subject: Subject) => readonly [string, string];

const listJobs = (groupId: string, state: string): string =>
  pasteable`millrace queues jobs ${groupId} --state ${state}`;

/** Names a record only if it has failed alone, because the reader may skip it. */
export function failureText({ attempts = 0, offset, row }: PartitionVerdict): string {
  const times = counted(attempts, "time");
  if (offset === undefined) {
    return `A record of ${nameOf(row)}, or a list of runBatches, has failed ${times}`;
  }
  return `${offset < 0 ? "A list of records" : `Offset ${offset}`} of ${nameOf(row)} has failed ${times}`;
}

/** New workers alone start no job of a paused queue. */
export const startWorkersText = (groupId: string, verdict: PartitionVerdict | undefined): string =>
  verdict && verdictsOn([verdict.row]).some(({ reason }) => reason === "paused")
    ? `It is paused too. Start its workers, and resume it (${pasteable`millrace queues resume ${groupId}`}).`
    : "Start its workers.";

const retrying: Line = (subject) => {
  const { attempts = 0, name, offset = -1, place, row, time } = subject;
  const first = row.endOffset - row.lag;
  if (offset < 0) {
    return [
      `${name} has been stuck for ${time}. ${failureText(subject)}. Its consumer has logged the error.`,
      "Skip no record, because the first one may be sound. Fix the cause, or give the handler a deadLetter topic, which gets only the records that fail alone.",
    ];
  }
  const age = row.lagMs === null ? "is of unknown age" : `is ${ageText(row.lagMs)} old`;
  const culprit = offset === first ? " and" : `, and offset ${offset}`;
  return [
    `${name} has been stuck at offset ${first} of ${place} for ${time}. That record ${age}${culprit} has failed ${counted(attempts, "time")}. Its consumer has logged the error.`,
    "Fix its cause, or give the handler a deadLetter topic.",
  ];
};

const texts: Record<WaitReason, string | Line> = {
  "no-worker": (subject) =>
    subject.row.queue
      ? [`${subject.name} has no workers.`, startWorkersText(subject.groupId, subject)]
      : [`${subject.name} has no members.`, "Start its consumers."],
  blocked: ({ name, place, row, time }) =>
    row.queue
      ? [
          `${name} has not been able to load the next job of ${place} for ${time}.`,
          "Check the object store, and the log of the partition's leader.",
        ]
      : [
          `${name} has been blocked in ${place} for ${time}: its consumer cannot read the records, or write a dead letter.`,
          "The consumer has logged the error.",
        ],
  retrying,
  handling: ({ name, offset = -1, place, time }) => [
    `${name} is stuck: its consumer has been working on ${offset < 0 ? "one list of records" : `offset ${offset}`} of ${place} for ${time}, and may hang.`,
    "Restart the consumer. Give its handler a timeoutMs, and pass the handler's signal to the calls that can hang.",
  ],
  "consumer-paused": ({ name, place, time }) => [
    `${name} has paused ${place}, whose records have waited for ${time}.`,
    "Make its consumer call resume(), or restart it.",
  ],
  restarting: ({ name, place, time }) => [
    `${name} has been stuck in ${place} for ${time}: its consumers keep ending before they commit there.`,
    "Look for the error in their logs. Skip no record, because the first one may be sound.",
  ],
  rebalancing: ({ name, place, time }) => [
    `${name} has been handing over ${place} for ${time}.`,
    "Check whether onAssigned or onRevoked of its consumer hangs.",
  ],
  "not-reading": ({ name, place, time }) => [
    `${name} has a consumer that has asked for no record of ${place} for ${time}.`,
    "Check whether its loop has ended or hangs.",
  ],
  uncommitted: ({ name, place, time }) => [
    `${name} has stopped committing in ${place}: its consumer has finished records, and has not committed them for ${time}.`,
    "Make it call commit(), or look for failed commits in its log.",
  ],
  unserved: ({ name, place, time }) => [
    `${name} makes no progress: a worker is idle, and has taken no job of ${place} for ${time}.`,
    "Check its workers.",
  ],
  unexplained: ({ name, place }) => [
    `${name} has stopped committing in ${place}.`,
    "Check its consumers.",
  ],
  "no-worker-for-retry": ({ groupId, name }) => [
    `${name} has no workers, and jobs wait for their retries.`,
    `Start its workers. See the errors: ${listJobs(groupId, "retrying")}`,
  ],
  failing: ({ groupId, name, row, time }) => [
    `${name} has had no successful job for ${time}, and its attempts fail.`,
    row.queue?.delayed
      ? `See the errors: ${listJobs(groupId, "retrying")}`
      : "Its workers have logged the errors.",
  ],
  "workers-paused": ({ name, time }) => [
    `${name} has only workers that have paused themselves, and a job has waited for ${time}.`,
    "If that is not intended, make them call resume(), or restart them.",
  ],
  running: ({ groupId, name, time }) => [
    `${name} has a job that has been running for ${time}.`,
    `If that is too long, see where it runs: ${listJobs(groupId, "running")}`,
  ],
  paused: "The queue is paused.",
  limited: "A limit of the queue holds jobs back.",
  "awaiting-worker": ({ name, time }) => [
    `${name} has a job that has waited for a worker for ${time}.`,
    "If that is too long, add workers, or raise their concurrency.",
  ],
  "no-worker-for-unreported": ({ groupId, name }) => [
    `${name} has no workers, and its leader cannot tell whether its jobs are suspended or wait for retries.`,
    `Start its workers. See which jobs have failed: ${listJobs(groupId, "retrying")}`,
  ],
  "backing-off": "Jobs wait for their retries.",
  unreported: "Jobs are suspended or wait for retries. The leader learns which when they run next.",
  postponed: "Jobs were postponed, or wait for a notification, a time or their children.",
  gathering: "The consumer is gathering a list.",
  "awaiting-turn": "The consumer is at work on its other partitions.",
};

/**
 * Explains a wait. A remedy follows once the wait is no longer normal.
 * @param more further sentences, which come before the remedy
 */
export function waitText(groupId: string, verdict: PartitionVerdict, more = ""): string {
  const { forMs, level, reason, row } = verdict;
  const text = texts[reason];
  if (typeof text === "string") {
    return text;
  }
  const name = `${row.queue ? "Queue" : "Group"} ${groupId}`;
  const [finding, remedy] = text({
    ...verdict,
    groupId,
    name,
    place: nameOf(row),
    time: ageText(forMs),
  });
  return level === null ? finding : `${finding}${more} ${remedy}`;
}

/** Returns the wait that explains best why work has not started; undefined if there is none. */
export const reasonForWaiting = (
  verdicts: readonly PartitionVerdict[],
): PartitionVerdict | undefined =>
  verdicts.find(({ level, reason }) => level !== null || startReasons.includes(reason));

const startReasons: readonly WaitReason[] = [
  "workers-paused",
  "paused",
  "limited",
  "awaiting-worker",
  "backing-off",
  "unreported",
  "postponed",
  "gathering",
];
