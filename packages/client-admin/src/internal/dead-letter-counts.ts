// Finds the dead-letter topics of a cluster, and counts their open letters.

import { DEAD_LETTER_MARKS_PREFIX, isMillraceError, reasonOf } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { mapBounded } from "../calls/map-bounded.js";
import type { TopicStats } from "../cluster/stats.js";
import type { ClusterTraffic } from "../cluster-watch.js";
import { isPastHalfOfRetention } from "./expiry-warnings.js";
import type { OffsetRange, WorkSources } from "./work-sources.js";

export interface DeadLetterCount {
  readonly topic: string;
  /** The letters that were neither replayed nor dropped; null if `failure` is set. */
  readonly open: number | null;
  /** True when there are too many letters to read, and a part of `open` is offsets. */
  readonly isUpperBound: boolean;
  /** Set when an open letter is older than half the topic's `retention.ms`. */
  readonly isExpiring?: true;
  /** The letters behind the last mark that the topic has deleted. Absent if there is none. */
  readonly deleted?: number;
  /** The reason why the topic could not be checked. */
  readonly failure: string | null;
}

interface Reading {
  readonly nowMs: number;
  readonly signal: AbortSignalLike;
}

/** Topics with such names are examined first, and a failure to examine them is reported. */
const likelyName = /dead|dlq|dlt/i;
/** One reading examines this many topics with other names; later readings continue. */
const OTHER_TOPICS_MAX = 100;

export class DeadLetterCounter {
  readonly #sources: WorkSources;
  /** Whether a topic's first record is a dead letter, by topic id. */
  readonly #verdicts = new Map<string, boolean>();

  constructor(sources: WorkSources) {
    this.#sources = sources;
  }

  async count(
    { groups, topics }: Pick<ClusterTraffic, "groups" | "topics">,
    reading: Reading,
  ): Promise<readonly DeadLetterCount[]> {
    const { signal } = reading;
    const groupIds = new Set(groups.map(({ groupId }) => groupId));
    const hasMarks = ({ name }: TopicStats): boolean =>
      groupIds.has(DEAD_LETTER_MARKS_PREFIX + name);
    const isLikely = (topic: TopicStats): boolean =>
      this.#verdicts.get(topic.topicId) ?? (hasMarks(topic) || likelyName.test(topic.name));
    // The statistics lack the records of partitions whose leader is down.
    const filled = topics.filter(
      (topic) => !topic.isInternal && (topic.records > 0 || !isLed(topic)),
    );
    const others = filled
      .filter((topic) => isLed(topic) && !isLikely(topic) && !this.#verdicts.has(topic.topicId))
      .sort((one, other) => one.records - other.records)
      .slice(0, OTHER_TOPICS_MAX);
    const counts = await mapBounded([...filled.filter(isLikely), ...others], async (topic) => {
      try {
        return await this.#countOne(topic, hasMarks(topic), reading);
      } catch (error) {
        const isForbidden = isMillraceError(error) && error.code === "TOPIC_AUTHORIZATION_FAILED";
        if (!isLikely(topic)) {
          if (isForbidden) {
            this.#verdicts.set(topic.topicId, false);
          }
          return [];
        }
        const failure = signal.aborted ? "no response in time" : reasonOf(error);
        return [{ topic: topic.name, open: null, isUpperBound: false, failure }];
      }
    });
    return counts.flat().sort((one, other) => (one.topic < other.topic ? -1 : 1));
  }

  /** Returns no count for a topic that holds other records. */
  async #countOne(
    { name: topic, topicId }: TopicStats,
    hasMarks: boolean,
    reading: Reading,
  ): Promise<DeadLetterCount[]> {
    const { signal } = reading;
    const { admin, brokers, probe } = this.#sources;
    const ranges = await this.#rangesOf(topic, signal);
    if (!hasMarks && !this.#verdicts.has(topicId) && ranges.length > 0) {
      const [first] = (await probe.firstRecords(ranges.slice(0, 1), signal)).values();
      if (first === undefined) {
        throw new Error("its first record could not be read");
      }
      if (first !== null) {
        this.#verdicts.set(topicId, first.isDeadLetter);
      }
    }
    if (!hasMarks && this.#verdicts.get(topicId) !== true) {
      return [];
    }
    const marks = hasMarks
      ? await admin.listGroupOffsets(DEAD_LETTER_MARKS_PREFIX + topic, { signal })
      : [];
    const firstOpen = new Map(marks.map(({ offset, partition }) => [partition, offset]));
    const markOf = ({ partition }: OffsetRange): number => firstOpen.get(partition) ?? 0;
    const openRanges = ranges
      .map((range) => ({ ...range, offset: Math.max(range.offset, markOf(range)) }))
      .filter(({ end, offset }) => offset < end);
    const deleted = ranges.reduce((sum, each) => sum + Math.max(0, each.offset - markOf(each)), 0);
    const { open, unread } =
      openRanges.length > 0 ? await brokers.letters(topic, signal) : { open: 0, unread: 0 };
    const isExpiring = await this.#isExpiring(topic, openRanges, reading);
    const warnings = { ...(isExpiring && { isExpiring }), ...(deleted > 0 && { deleted }) };
    return [{ topic, open, isUpperBound: unread > 0, ...warnings, failure: null }];
  }

  async #isExpiring(
    topic: string,
    openRanges: readonly OffsetRange[],
    { nowMs, signal }: Reading,
  ): Promise<boolean> {
    const oldest = [...(await this.#sources.recordTimes(openRanges, signal)).values()];
    const ageMs = oldest.reduce<number>((most, each) => Math.max(most, nowMs - (each ?? nowMs)), 0);
    return ageMs > 0 && (await isPastHalfOfRetention(this.#sources, { topic, ageMs }, signal));
  }

  /** Returns the ranges of the partitions that are not empty. */
  async #rangesOf(topic: string, signal: AbortSignalLike): Promise<readonly OffsetRange[]> {
    const { admin } = this.#sources;
    const [starts, ends] = await Promise.all([
      admin.listOffsets(topic, "earliest", { signal }),
      admin.listOffsets(topic, "latest", { signal }),
    ]);
    return ends
      .map(({ offset, partition }, index) => ({
        topic,
        partition,
        offset: starts[index]?.offset ?? 0,
        end: offset ?? 0,
      }))
      .filter(({ end, offset }) => offset < end);
  }
}

const isLed = ({ ledCount, partitionCount }: TopicStats): boolean => ledCount >= partitionCount;
