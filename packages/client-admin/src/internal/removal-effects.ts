// The plans of the actions that remove something other than a topic's oldest records.

import { counted } from "@millrace/runtime";
import { delaysOf } from "./job-waits.js";
import { planRelease } from "./removal-holds.js";
import {
  NO_LOSS,
  type Planner,
  type RemovalPlan,
  shortened,
  sumOf,
  visibleTopics,
} from "./removal-losses.js";

const planWith = (lines: readonly string[]): RemovalPlan => ({
  losesRecords: lines.length > 0,
  lines: shortened(lines, "topic"),
});

export async function planGroupDeletion(
  planner: Planner,
  group: string,
  only: string | undefined,
): Promise<RemovalPlan> {
  const [all, release] = await Promise.all([
    planner.admin.groupLag(group, planner.options),
    planRelease(planner, group, { topic: only }),
  ]);
  const lags = all.filter(({ topic }) => topic === (only ?? topic));
  const lines = [...new Set(lags.map(({ topic }) => topic))].map((name) => {
    const lag = sumOf(lags.filter(({ topic }) => topic === name).map((each) => each.lag ?? 0));
    return `The group ${group} loses its place in ${name}, where it is ${counted(lag, "record")} behind.`;
  });
  return { ...release, lines: [...shortened(lines, "topic"), ...release.lines] };
}

export async function planClear(
  { admin, options }: Planner,
  queue: string,
  topic: string | undefined,
): Promise<RemovalPlan> {
  const all = await admin.describeQueue(queue, options);
  const partitions = all.filter((each) => each.topic === (topic ?? each.topic));
  const jobs = sumOf(partitions.map(({ delayed, waiting }) => delayed + waiting));
  const lines =
    jobs > 0
      ? [`This removes ${counted(jobs, "waiting or retrying job")} of the queue ${queue}.`]
      : [];
  const { suspended, unreported } = delaysOf(partitions);
  if (unreported > 0 || suspended > 0) {
    lines.push(
      `That includes ${unreported > 0 ? "any suspended jobs" : counted(suspended, "suspended job")}.`,
    );
  }
  // A delayed record belongs to its topic, which only a defined queue owns.
  if (partitions.every((each) => each.topic === queue)) {
    const listed = await admin.scheduled
      .list({ topic: queue, limit: 0, ...options })
      .catch(() => undefined);
    const count = listed && (listed.counts.get(queue) ?? 0);
    if (count !== 0) {
      lines.push(
        `This removes ${count === undefined ? "all delayed jobs" : counted(count, "delayed job")}.`,
      );
    }
  }
  return planWith(lines);
}

export async function planAbort(
  planner: Planner,
  producerId: number,
  topics: readonly string[],
): Promise<RemovalPlan> {
  const lines = (await visibleTopics(planner, topics)).map(({ name, partitions }) => {
    // A leader names only its oldest open transaction, before which this one has no record.
    const counts = partitions.map(
      ({ logEndOffset, openTransaction }) =>
        logEndOffset - (openTransaction?.firstOffset ?? logEndOffset),
    );
    const isKnown = partitions.every(({ logEndOffset }) => logEndOffset >= 0);
    return `This discards ${isKnown ? `up to ${counted(sumOf(counts), "record")}` : "the records"} that producer ${producerId} has not committed in ${name}.`;
  });
  return { ...planWith(lines), losesRecords: true };
}

export async function planPromotion(
  { admin, options }: Planner,
  name: string,
  isConsistent: boolean,
): Promise<RemovalPlan> {
  const mirror = (await admin.mirrors.list(options)).find((each) => each.name === name);
  if (mirror === undefined || mirror.state === "promoted") {
    return NO_LOSS;
  }
  const behind = mirror.topics.flatMap(({ lagRecords, name: topic }) =>
    lagRecords === null
      ? `The lag of ${topic} is unknown, so any number of its records may be missing.`
      : lagRecords > 0
        ? `At least ${counted(lagRecords, "record")} of ${topic} will be missing.`
        : [],
  );
  const lines = [
    "This gives up the source's records that have not arrived.",
    ...shortened(behind, "topic"),
  ];
  if (isConsistent && mirror.cutTimeMs !== undefined) {
    lines.push(
      `The records after ${new Date(mirror.cutTimeMs).toISOString()} are cut off, and kept in other topics.`,
    );
  }
  return { losesRecords: true, lines };
}

/** Only the reversal compares the two clusters, so this plan has no count. */
export const REVERSAL_PLAN: RemovalPlan = {
  losesRecords: true,
  lines: [
    "The old source's records that the promoted cluster lacks are cut off, and kept in other topics.",
  ],
};

export async function planReplicas(
  planner: Planner,
  name: string,
  count: number,
  chosen: readonly number[] | undefined,
): Promise<RemovalPlan> {
  const [topic] = await visibleTopics(planner, [name]);
  const shrinking = (topic?.partitions ?? []).filter(
    ({ partition, replicas }) => replicas.length > count && chosen?.includes(partition) !== false,
  );
  if (shrinking.length === 0) {
    return NO_LOSS;
  }
  const dropped = sumOf(shrinking.map(({ replicas }) => replicas.length - count));
  const line = `This deletes ${counted(dropped, "replica")} of ${name}. Every record stays, on ${counted(count, "broker")}.`;
  return { losesRecords: false, lines: [line] };
}

export async function planElection(
  planner: Planner,
  names: readonly string[] | undefined,
  chosen: readonly number[] | undefined,
): Promise<RemovalPlan> {
  const lines = (await visibleTopics(planner, names)).flatMap(({ name, partitions }) => {
    const { length } = partitions.filter(
      ({ leaderId, partition }) => leaderId < 0 && chosen?.includes(partition) !== false,
    );
    return length === 0
      ? []
      : `${name} may lose its latest records in ${counted(length, "partition")} without a leader.`;
  });
  return planWith(lines);
}
