// Turns the brokers' progress reports into listings and metrics. Neither gets the credentials.

import type { MetadataImage } from "@millrace/controller";
import { blankEntry, type Mirror } from "@millrace/controller";
import type { ResponseOf } from "@millrace/protocol";
import { rewindableCut, type StoredCut } from "../../../cuts/stored-cut.js";
import type { MetricsText } from "../../../monitoring/metrics-text.js";
import { emptySelection } from "../notes.js";
import type { MirrorProgress, PartitionProgress } from "../own-cluster.js";
import { isEnding } from "../phases.js";
import { causes, type Problem } from "../problems.js";
import { isReversing, matchingTopics, schemaScope, topicsOf } from "../topics.js";

type Description = ResponseOf<"describeMirrors">["mirrors"][number];

const totalRecords = (partitions: readonly PartitionProgress[]): number =>
  partitions.reduce((sum, { lagRecords }) => sum + (lagRecords ?? 0), 0);

const longestMs = (partitions: readonly PartitionProgress[]): number =>
  partitions.reduce((longest, { lagMs }) => Math.max(longest, lagMs ?? 0), 0);

const isUnsure = ({ isStale, lagRecords }: PartitionProgress): boolean =>
  isStale === true || lagRecords === null;

export function describeMirror(
  image: MetadataImage,
  mirror: Mirror,
  {
    cut,
    reports: allReports,
  }: { readonly reports: readonly MirrorProgress[]; readonly cut: StoredCut | undefined },
): Description {
  const { address, bytesPerSecond, isOutbound, isSourceBlocked, name, pattern, state } = mirror;
  const reports = allReports.filter((report) => report.name === name);
  const reported = reports.flatMap(({ partitions }) => partitions);
  const byTopic = Map.groupBy(reported, ({ topicId }) => topicId);
  const own = isOutbound
    ? matchingTopics(image, pattern).map((topic) => ({ topic, entry: blankEntry }))
    : topicsOf(image, mirror).filter(
        ({ entry }) =>
          entry.phase !== "receiving" && (entry.phase !== "blocked" || state === "blocked"),
      );
  const topics = own.map(({ entry: { lostRecords, lostTopic }, topic }) => {
    const partitions = byTopic.get(topic.topicId) ?? [];
    const isWhole = partitions.length === topic.partitions.length;
    const isCurrent = isWhole && !partitions.some(isUnsure);
    const records = totalRecords(partitions);
    const lagRecords = isCurrent || records > 0 ? records : null;
    const lagMs =
      isWhole && partitions.every((it) => it.lagMs !== null) ? longestMs(partitions) : null;
    const isStale = (lagRecords !== null && !isCurrent) || undefined;
    return { name: topic.name, lagRecords, isStale, lagMs, lostTopic, lostRecords };
  });
  const problems = reports.flatMap((report) => report.problems);
  // Only the planner knows whether a source has matching topics.
  const emptyNote = emptySelection(mirror);
  const notes = isOutbound ? [emptyNote] : mirror.notes;
  return {
    name,
    pattern,
    address,
    isOutbound,
    bytesPerSecond,
    isSourceBlocked,
    delayedRecords: mirror.delayedRecords,
    state: isEnding(mirror) ? "promoting" : isReversing(image, mirror) ? "reversing" : state,
    topics: topics.sort((one, other) => (one.name < other.name ? -1 : 1)),
    problems: [...Map.groupBy(problems, ({ message }) => message)].map(
      ([, same]) => same[0] as Problem,
    ),
    schemas: schemaScope(mirror),
    cutTimeMs: mirror.cutTimeMs ?? rewindableCut(cut, image, mirror)?.timeMs,
    failure: mirror.failure ?? undefined,
    notes: notes.filter((note) => note !== emptyNote || topics.length === 0),
    last: mirror.last ?? undefined,
  };
}

export function addMirrorMetrics(text: MetricsText, reports: readonly MirrorProgress[]): void {
  for (const { name: mirror, partitions, problems } of reports) {
    for (const cause of causes) {
      const count = problems.filter((problem) => problem.cause === cause).length;
      text.add("millrace_mirror_problems", count, { mirror, cause });
    }
    const unknown = partitions.filter(isUnsure).length;
    text.add("millrace_mirror_lag_unknown_partitions", unknown, { mirror });
    if (unknown === 0) {
      text.add("millrace_mirror_lag_records", totalRecords(partitions), { mirror });
    }
    if (longestMs(partitions) > 0 || partitions.every(({ lagMs }) => lagMs !== null)) {
      text.add("millrace_mirror_lag_seconds", longestMs(partitions) / 1000, { mirror });
    }
  }
}
