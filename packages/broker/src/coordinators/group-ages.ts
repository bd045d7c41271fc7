// How long ago the oldest record was written that a group has not processed. Repeated calls read
// each record only once.

import {
  batchHeaders,
  currentWaits,
  knownWaits,
  type ResponseOf,
  type Wait,
} from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import { groupBy } from "@millrace/runtime";
import type { Needs } from "../broker-services.js";
import { Arrivals } from "../partitions/arrivals.js";
import type { Partition } from "../partitions/partition.js";
import { type FindPartition, type GroupLag, lagOf, openRecords } from "./group-lags.js";

export interface GroupAge extends Omit<GroupLag, "topics"> {
  /** `ageMs`: 0 when nothing is open, undefined when nothing of it can be read here. */
  readonly topics: readonly (GroupLag["topics"][number] & {
    readonly ageMs: number | undefined;
    /** As `ageMs`, but from the record's arrival. Undefined for a queue, whose leaders state that. */
    readonly waitMs: number | undefined;
  })[];
  /** The waits that the members have stated. */
  readonly waits: readonly Wait[];
}

interface Looked {
  readonly offset: number;
  /** Milliseconds since 1970; undefined: it has not been read. */
  writtenAtMs: number | undefined;
}

/** A partition with a committed offset. The last three fields are absent if its record cannot be read here. */
interface Place {
  readonly name: string;
  readonly standingMs: number;
  readonly topic?: string;
  readonly ageMs?: number;
  readonly waitMs?: number;
}

function waitsOf(
  places: readonly Place[],
  reports: NonNullable<ResponseOf<"offsetFetch">["reports"]>,
): Wait[] {
  const byName = new Map(places.map((place) => [place.name, place]));
  return reports.flatMap(({ stated: { ageMs = 0, waits = [] } = {} }) =>
    knownWaits(waits).flatMap((wait) => {
      const { standingMs = 0, waitMs = 0 } = byName.get(`${wait.topicId} ${wait.partition}`) ?? {};
      return currentWaits([wait], ageMs, { standingMs, waitedMs: Math.min(standingMs, waitMs) });
    }),
  );
}

export class GroupAges {
  /** By group and partition. */
  #looked: ReadonlyMap<string, Looked> = new Map();
  /** The looks that wait for the object store. One download runs at a time. */
  readonly #downloads = new Map<Looked, Partition>();
  #isDownloading = false;
  readonly #arrivals: Arrivals;

  constructor(clock: Clock) {
    this.#arrivals = new Arrivals(clock);
  }

  /** Lags with ages. A record is as old as the first one of its batch. */
  async figures({
    groups,
    partitions: hosted,
    runtime,
  }: Needs<"groups" | "partitions" | "runtime">): Promise<readonly GroupAge[]> {
    const find: FindPartition = (topicId, partition) => hosted.hosted(topicId, partition);
    const nowMs = runtime.clock.nowMs();
    const looked = new Map<string, Looked>();
    const figures: GroupAge[] = [];
    const seen = new Set<Partition>();
    this.#downloads.clear();
    const all = groups
      .all()
      .flatMap((it) => Array.from(it.overview(), (group) => [it, group] as const));
    for (const [coordinator, overview] of all) {
      const places: Place[] = [];
      for (const [topicId, partitions] of overview.offsets) {
        for (const [number, { offset, reachedAtMs = nowMs }] of partitions) {
          const partition = find(topicId, number);
          const key = `${overview.groupId} ${topicId} ${number}`;
          const found = partition && (await this.#look(partition, offset, key));
          const place = { name: `${topicId} ${number}`, standingMs: nowMs - reachedAtMs };
          if (partition === undefined || found === undefined) {
            places.push(place);
          } else {
            seen.add(partition);
            looked.set(key, found);
            places.push({ ...place, ...this.#agesOf(partition, found, nowMs) });
          }
        }
      }
      const { topics, ...group } = lagOf(overview, find);
      const byTopic = groupBy(places, ({ topic }) => topic);
      const most = (topic: string, field: "ageMs" | "waitMs"): number | undefined =>
        byTopic.get(topic)?.reduce((longest, place) => Math.max(longest, place[field] ?? 0), 0);
      figures.push({
        ...group,
        topics: topics.map((one) => ({
          ...one,
          ageMs: most(one.topic, "ageMs"),
          waitMs: overview.type === "share" ? undefined : most(one.topic, "waitMs"),
        })),
        waits: waitsOf(
          places,
          coordinator.reportsOf(overview.groupId, {
            nowMs,
            monotonicMs: runtime.clock.monotonicMs(),
          }),
        ),
      });
    }
    for (const partition of seen) {
      this.#arrivals.note(partition);
    }
    this.#looked = looked;
    void this.#download();
    return figures;
  }

  #agesOf(partition: Partition, { offset, writtenAtMs }: Looked, nowMs: number): Partial<Place> {
    return writtenAtMs === undefined
      ? {}
      : {
          topic: partition.topic,
          ageMs: Math.max(0, nowMs - writtenAtMs),
          waitMs: this.#arrivals.ageMs(partition, offset, writtenAtMs),
        };
  }

  async #look(partition: Partition, committed: number, key: string): Promise<Looked> {
    const { count, from: offset } = openRecords(partition, committed);
    if (count === 0) {
      return { offset, writtenAtMs: Number.POSITIVE_INFINITY };
    }
    const known = this.#looked.get(key);
    const looked =
      known?.offset === offset && known.writtenAtMs !== Number.POSITIVE_INFINITY
        ? known
        : { offset, writtenAtMs: undefined };
    if (looked.writtenAtMs === undefined) {
      if (partition.wholeLog.needsDownload(offset)) {
        this.#downloads.set(looked, partition);
      } else {
        looked.writtenAtMs = await batchTimeAt(partition, offset);
      }
    }
    return looked;
  }

  /** A prefetch does not begin while the cache of blocks is full, but a read does. */
  async #download(): Promise<void> {
    if (this.#isDownloading) {
      return;
    }
    this.#isDownloading = true;
    for (const [looked, partition] of this.#downloads) {
      this.#downloads.delete(looked);
      looked.writtenAtMs ??= await batchTimeAt(partition, looked.offset);
    }
    this.#isDownloading = false;
  }
}

async function batchTimeAt(partition: Partition, offset: number): Promise<number | undefined> {
  try {
    const range = {
      offset,
      endOffset: openRecords(partition, offset).end,
      maxBytes: 1,
      minOneBatch: true,
    };
    const { chunks, release } = await partition.wholeLog.read(range);
    const [first] = chunks.flatMap((chunk) => [...batchHeaders(chunk)]);
    release?.();
    return first?.header.baseTimestamp;
  } catch {
    // The record is corrupt or was deleted meanwhile; consumers get that error.
    return undefined;
  }
}
