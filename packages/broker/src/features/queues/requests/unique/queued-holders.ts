// Finds the jobs in a led partition that have the ids of new unique jobs.

import { delayedJobId, jobStates } from "@millrace/protocol";
import { inParallel } from "../../../../partitions/in-parallel.js";
import type { Partition } from "../../../../partitions/partition.js";
import type { SentJob } from "../../../scheduling/shared.js";
import { adoptResult } from "../../answers/job/job-answer.js";
import {
  type FoundJob,
  isUnfinished,
  ownsName,
  rightfulJobs,
} from "../../answers/job/job-rules.js";
import type { QueueReader } from "../../answers/job/queue-reader.js";
import { jobName, mayHaveName } from "../../answers/leader/named-records.js";
import { type LeaderJob, type Reading, readOwnJobs } from "../../answers/leader/read-jobs.js";
import { hasExpired } from "../../jobs/job-expiry.js";
import type { Holder } from "./holder.js";

const RUNNING = jobStates.indexOf("running");
const PARALLEL_LOOKUPS = 256;

const asFound = (job: LeaderJob): FoundJob => Object.assign(job, { partition: 0 });

const holderOf = ({ checksum, job: { offset, timestamp } }: LeaderJob, token?: string): Holder => ({
  token,
  checksum,
  offset,
  timestamp,
  scheduledId: null,
});

/**
 * Resolves to each job's own record from an earlier attempt, or else to an unfinished job with its id.
 * @param delayPartitionOf returns the partition that a job's token names
 */
export async function findQueuedHolders(
  reader: QueueReader,
  partition: Partition,
  jobs: readonly SentJob[],
  delayPartitionOf: (recordId: string) => number,
): Promise<Map<SentJob, Holder>> {
  const mayOccur = (name: string): boolean => mayHaveName(reader.broker, partition, jobName(name));
  const known = jobs.filter(({ recordId }) => mayOccur(recordId));
  const holders = new Map<SentJob, Holder>();
  if (known.length === 0) {
    return holders;
  }
  return await readOwnJobs(reader.broker, partition, async (reading) => {
    const unfinished = await findUnfinished(
      reader,
      reading,
      new Set(known.map((it) => it.recordId)),
    );
    for (const sent of known) {
      const { recordId, token } = sent;
      const name = delayedJobId({ partition: delayPartitionOf(recordId), token });
      const earlier = mayOccur(name) ? await reading.named({ name, isThorough: true }) : [];
      const own = earlier.find((it) => ownsName(it, recordId));
      const holder = own ? holderOf(own, token) : unfinished.get(recordId);
      if (holder !== undefined) {
        holders.set(sent, holder);
      }
    }
    return holders;
  });
}

/** Resolves to those of the ids that an unfinished job in the partition has. */
export async function findTakenIds(
  reader: QueueReader,
  partition: Partition,
  ids: readonly string[],
): Promise<string[]> {
  const known = ids.filter((id) => mayHaveName(reader.broker, partition, jobName(id)));
  return known.length === 0
    ? []
    : await readOwnJobs(reader.broker, partition, async (reading) => [
        ...(await findUnfinished(reader, reading, new Set(known))).keys(),
      ]);
}

async function findUnfinished(
  reader: QueueReader,
  reading: Reading,
  ids: ReadonlySet<string>,
): Promise<Map<string, Holder>> {
  const nowMs = reader.broker.runtime.clock.nowMs();
  const unexpired: FoundJob[] = [];
  await reading.visitUnfinished(ids, (found, record) => {
    // An expired job will never run, so it holds no id.
    if (found.job.state === RUNNING || !hasExpired(record, nowMs)) {
      unexpired.push(asFound(found));
    }
  });
  const candidates: [id: string, jobs: FoundJob[]][] = [];
  for (const [id, jobs] of Map.groupBy(unexpired, ({ job }) => job.recordId ?? "")) {
    const hasCopies = !jobs.every((it) => ownsName(it, id));
    candidates.push([id, hasCopies ? await rightfulAmong(reading, id, jobs) : jobs]);
  }
  const holders = new Map<string, Holder>();
  const choose = async ([id, jobs]: (typeof candidates)[number]): Promise<void> => {
    for (const found of jobs.toReversed()) {
      if (isUnfinished(await adoptResult(reader, found, { isStrict: true }))) {
        holders.set(id, holderOf(found));
        return;
      }
    }
  };
  await inParallel(candidates, choose, PARALLEL_LOOKUPS);
  return holders;
}

/** A record with a copied id counts only if it is the replay of one of the id's jobs. */
async function rightfulAmong(
  reading: Reading,
  id: string,
  jobs: readonly FoundJob[],
): Promise<FoundJob[]> {
  const named = await reading.named({ name: id, isThorough: true });
  const history = named.filter(({ job }) => job.recordId === id).map(asFound);
  const offsets = new Set(rightfulJobs(history, id, false).map(({ job }) => job.offset));
  return jobs.filter((it) => ownsName(it, id) || offsets.has(it.job.offset));
}
