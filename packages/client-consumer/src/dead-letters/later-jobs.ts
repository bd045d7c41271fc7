// Finds the failed jobs whose id has had a later job. To run them again would put old data over new.

import { textBytes } from "@millrace/client-core";
import {
  type JobRecord,
  replayGroupIn,
  replayOriginIn,
  SEARCHED_NAMES_MAX,
} from "@millrace/protocol/internal";
import { partitionsOf, search, searchAll } from "./find-letters.js";
import type { Source } from "./replay-evidence.js";

export type JobPlace = Omit<JobRecord, "topic">;

/** The jobs of each id that have an open letter, oldest first. */
export type Failures = ReadonlyMap<string, readonly JobPlace[]>;

export interface QueueSource extends Source {
  readonly groupId: string;
  /** Resolves as `admin.queues.job` does. */
  readonly jobAt: (place: JobPlace) => Promise<{ readonly state: string; readonly jobId?: string }>;
  /** Resolves to those of the ids that a delayed job has. */
  readonly findDelayed: (jobIds: readonly string[]) => Promise<readonly string[]>;
}

/** `"retried"`: the job itself was sent again, by a program that did not get to finish its letter. */
export type Successor = "newer job" | "retried";

interface LaterRecord extends JobPlace {
  /** The failed record that it replays, as `PARTITION@OFFSET`. */
  readonly replayOf: string | undefined;
}

/** The ids that are examined at once. */
const CONCURRENCY = 32;

export const byAge = (one: JobPlace, other: JobPlace): number =>
  one.partition === other.partition ? one.offset - other.offset : one.timestamp - other.timestamp;

const nameOf = ({ offset, partition }: JobPlace): string => `${partition}@${offset}`;

/** Returns the first offset of the partition at which the id can have a later job. */
function startIn(partition: number, [oldest]: readonly JobPlace[]): number {
  return oldest?.partition === partition ? oldest.offset + 1 : 0;
}

/** Returns the partitions that may have a later record of each id. Most ids have none. */
async function candidatesOf(source: Source, failures: Failures): Promise<Map<string, number[]>> {
  const candidates = new Map<string, number[]>();
  const all = [...failures];
  for (const partition of await partitionsOf(source)) {
    for (let from = 0; from < all.length; from += SEARCHED_NAMES_MAX) {
      const some = all.slice(from, from + SEARCHED_NAMES_MAX);
      const starts = some.map(([, places]) => startIn(partition, places));
      const names = some.map(([jobId]) => jobId);
      const request = { partition, offset: Math.min(...starts), name: names[0] ?? null, names };
      // Brokers up to 0.8.0 do not answer for a list, so each id is searched for there.
      const { lastOffsets } = await search(source, request);
      for (const [at, jobId] of names.entries()) {
        if ((lastOffsets?.[at] ?? Number.POSITIVE_INFINITY) >= (starts[at] ?? 0)) {
          candidates.set(jobId, [...(candidates.get(jobId) ?? []), partition]);
        }
      }
    }
  }
  return candidates;
}

async function laterRecords(
  source: QueueSource,
  name: string,
  partitions: readonly number[],
  failed: readonly JobPlace[],
): Promise<LaterRecord[]> {
  const { groupId, topic } = source;
  const records: LaterRecord[] = [];
  for (const partition of partitions) {
    const wanted = { partition, name, offset: startIn(partition, failed) };
    for await (const { headers: texts, offset, timestamp } of searchAll(source, wanted)) {
      const headers = texts.map(({ key, value }) => ({ key, value: textBytes(value) }));
      if ((replayGroupIn(headers, topic) ?? groupId) === groupId) {
        records.push({ partition, offset, timestamp, replayOf: replayOriginIn(headers, topic) });
      }
    }
  }
  return records.sort(byAge);
}

/** A retry is as old as the job that it repeats, if that lies in the same partition. */
function ageOf(record: LaterRecord): JobPlace {
  const [partition, offset = record.offset] = record.replayOf?.split("@").map(Number) ?? [];
  return partition === record.partition ? { ...record, offset } : record;
}

/** Resolves to the newest job that is done or unfinished. One that the queue has forgotten counts as done. */
async function newestSound(
  { jobAt }: QueueSource,
  jobId: string,
  records: readonly LaterRecord[],
): Promise<JobPlace | undefined> {
  for (const record of [...records].sort((one, other) => byAge(ageOf(other), ageOf(one)))) {
    const job = await jobAt(record);
    // A record that has only copied the id is a job of another id.
    if (!["failed", "removed"].includes(job.state) && (job.jobId ?? jobId) === jobId) {
      return ageOf(record);
    }
  }
  return undefined;
}

/** Resolves to the failures that must not run again. */
export async function findSuccessors(
  source: QueueSource,
  failures: Failures,
): Promise<Map<JobPlace, Successor>> {
  // A job moves from the schedule to its topic, so this order cannot miss it.
  const delayed = await source.findDelayed([...failures.keys()]);
  const successors = new Map<JobPlace, Successor>(
    delayed.flatMap((jobId) => failures.get(jobId) ?? []).map((place) => [place, "newer job"]),
  );
  const candidates = (await candidatesOf(source, failures)).entries();
  const examine = async (): Promise<void> => {
    for (const [jobId, partitions] of candidates) {
      const failed = failures.get(jobId) ?? [];
      const failedNames = new Set(failed.map(nameOf));
      const records = await laterRecords(source, jobId, partitions, failed);
      const retried = new Set(records.map(({ replayOf }) => replayOf));
      const others = records.filter((record) => !failedNames.has(nameOf(record)));
      const open = failed.filter((place) => !retried.has(nameOf(place)));
      const newest = open.length > 0 ? await newestSound(source, jobId, others) : undefined;
      for (const place of failed) {
        if (retried.has(nameOf(place))) {
          successors.set(place, "retried");
        } else if (newest !== undefined && byAge(place, newest) < 0) {
          successors.set(place, "newer job");
        }
      }
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, examine));
  return successors;
}
