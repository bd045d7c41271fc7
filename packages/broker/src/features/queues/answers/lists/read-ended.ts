// A leader's part of a list of ended jobs: it reads its partition backwards, for a bounded while.

import type { Offset, RequestOf } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import { BatchCursor } from "../../../../partitions/batch-cursor.js";
import type { Partition } from "../../../../partitions/partition.js";
import type { QueueBroker } from "../../services.js";
import { caughtUp } from "../../storage/refusals.js";
import { bytesOf, LIST_BYTES } from "../leader/job-content.js";
import { jobName, letterName, offsetsOfNames } from "../leader/named-records.js";
import { type EndedJob, type EndedSource, endedSources } from "./ended-sources.js";

/** One request looks at this many offsets. */
const OFFSETS_MAX = new Budget("queue.list.offsets", 20_000);
/** A request begins no read after this time, so that slow object storage gives short responses. */
export const LIST_TIME_MS = 1_000;

export interface Scan {
  readonly broker: QueueBroker;
  readonly partition: Partition;
  readonly source: EndedSource;
  readonly cursor: BatchCursor;
}

export const sizeOf = ({ content, result }: EndedJob): number =>
  bytesOf(content) + (result?.length ?? 0);

export const readEndedJobs: NativeOperation<"readEndedJobs", QueueBroker> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  async handle(broker, request) {
    const partition = caughtUp(broker.partitions.led(request.topicId, request.partition));
    const source = await endedSources[request.source](request, broker, partition);
    const cursor = new BatchCursor(partition, broker.runtime.compute, "one batch");
    const scan = { broker, partition, source, cursor };
    const { jobs, next } = await readBackwards(scan, request);
    const kind = jobs.length === 0 ? undefined : request.source;
    return {
      body: {
        jobs: kind === "letters" ? await lastLetters(scan, jobs) : jobs,
        repeats: kind === "results" ? await repeatsAmong(scan, jobs) : [],
        next,
      },
    };
  },
};

async function readBackwards(
  { broker, cursor, partition, source }: Scan,
  { before, limit }: RequestOf<"readEndedJobs">,
): Promise<{ jobs: EndedJob[]; next: Offset }> {
  const { clock } = broker.runtime;
  const endMs = clock.monotonicMs() + LIST_TIME_MS;
  const jobs: EndedJob[] = [];
  let bytes = 0;
  let offset = Math.min(before, partition.highWatermark) - 1;
  for (let left = OFFSETS_MAX.limit; left > 0 && offset >= partition.logStartOffset; left--) {
    const wanted = source.seek(offset);
    if (wanted < offset) {
      offset = wanted;
      continue;
    }
    const batch = await cursor.getAcknowledged(offset, source.isolation);
    const record = batch.record(offset);
    const job = record && source.jobOf(record);
    if (job !== undefined) {
      jobs.push(job);
      bytes += sizeOf(job);
    }
    offset = batch.offsets[batch.indexOf(offset) - 1] ?? batch.header.baseOffset - 1;
    if (jobs.length === limit || bytes >= LIST_BYTES.limit || clock.monotonicMs() >= endMs) {
      break;
    }
  }
  return { jobs, next: offset < partition.logStartOffset ? 0 : offset + 1 };
}

/** A worker that dies behind its dead letter leaves two letters of one failure. The last open one counts. */
async function lastLetters(scan: Scan, jobs: readonly EndedJob[]): Promise<EndedJob[]> {
  const names = jobs.map(({ job }) => letterName(String(job.offset)));
  const from = jobs.at(-1)?.source.offset ?? 0;
  const offsets = await offsetsOfNames(scan.broker, scan.partition, names, { from });
  const kept: EndedJob[] = [];
  for (const [index, ended] of jobs.entries()) {
    if (!(await hasLaterLetter(scan, ended, offsets[index] ?? []))) {
      kept.push(ended);
    }
  }
  return kept;
}

async function hasLaterLetter(
  { cursor, partition, source }: Scan,
  ended: EndedJob,
  offsets: readonly Offset[],
): Promise<boolean> {
  const placeOf = ({ job, partition }: EndedJob): string =>
    `${partition} ${job.offset} ${job.timestamp}`;
  const end = partition.highWatermark;
  for (const offset of offsets) {
    if (offset > ended.source.offset && offset < end && source.seek(offset) === offset) {
      const record = (await cursor.getAcknowledged(offset, source.isolation)).record(offset);
      const later = record && source.jobOf(record);
      if (later !== undefined && placeOf(later) === placeOf(ended)) {
        return true;
      }
    }
  }
  return false;
}

/** Only the results whose id has an earlier one can be a job's second. */
export async function repeatsAmong(
  { broker, partition }: Scan,
  jobs: readonly EndedJob[],
): Promise<Offset[]> {
  const sinceMs = Math.max(0, Math.min(...jobs.map(({ job }) => job.timestamp)));
  const from = await partition.wholeLog.searchStart(sinceMs);
  const names = jobs.map(({ jobId }) => jobName(jobId));
  const firsts = await offsetsOfNames(broker, partition, names, { from, limit: 1 });
  return jobs
    .map(({ source }) => source.offset)
    .filter((offset, index) => firsts[index]?.some((first) => first < offset));
}
