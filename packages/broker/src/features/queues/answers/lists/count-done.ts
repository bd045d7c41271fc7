// Counts the jobs that the list of done jobs has in a led partition. Only a read shows which offsets
// stand for a job, so the partition remembers those, and each record is read once.

import { MillraceError, type Offset, type RequestOf, resultsTopicOf } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import { BatchCursor } from "../../../../partitions/batch-cursor.js";
import { OffsetSet } from "../../../../partitions/offset-set.js";
import { topicResource } from "../../../../requests/authorization.js";
import type { Steps } from "../../../../requests/caller.js";
import { doneRangeFrom } from "../../jobs/job-states.js";
import type { QueueBroker } from "../../services.js";
import { caughtUp } from "../../storage/refusals.js";
import { adoptResult } from "../job/job-answer.js";
import { DONE, isUnfinished, placeOf } from "../job/job-rules.js";
import { QueueReader, readerRights } from "../job/queue-reader.js";
import { currentState } from "../leader/queue-figures.js";
import { catchUp, demandTopic } from "../peers/peer-requests.js";
import { type EndedJob, type EndedSource, endedSources } from "./ended-sources.js";
import { isSecondResult } from "./list-ended.js";
import { LIST_TIME_MS, repeatsAmong, type Scan } from "./read-ended.js";

type Request = RequestOf<"countDoneJobs">;

/** One read covers this many offsets. */
const READ_OFFSETS = new Budget("queue.count.offsets", 1_000);
const READ_BYTES = 512 * 1024;

interface Count extends Scan {
  readonly request: Request;
  readonly reader: QueueReader;
  readonly steps: Steps;
  readonly endMs: number;
}

export const countDoneJobs: NativeOperation<"countDoneJobs", QueueBroker> = {
  authorize: readerRights,
  audit: "none",
  quota: "time",
  async handle(broker, request, { access, caller }) {
    const { clock, compute } = broker.runtime;
    const reader = new QueueReader(broker, request, access);
    const name = request.source === "jobs" ? request.topic : resultsTopicOf(request.topic);
    access.demand([topicResource(name)]);
    if (request.source === "results" && !reader.isDefined) {
      const message = `queue ${request.groupId} has another name than its topic, so its results have no known topic`;
      throw new MillraceError("INVALID_REQUEST", message);
    }
    await catchUp(broker);
    const { topicId } = demandTopic(broker, name);
    const partition = caughtUp(broker.partitions.led(topicId, request.partition));
    const list = { ...request, finished: [], withContent: false, withResult: false };
    const source: EndedSource = await endedSources[request.source](list, broker, partition);
    const cursor = new BatchCursor(partition, compute, READ_BYTES);
    const endMs = clock.monotonicMs() + LIST_TIME_MS;
    const steps = caller.steps();
    return {
      body: await count({ broker, cursor, endMs, partition, reader, request, source, steps }),
    };
  },
};

function setOf({ partition, request, source }: Count): OffsetSet {
  const { contentVersion: version, reads } = partition;
  const cache = reads.doneJobs?.version === version ? reads.doneJobs : { version, sets: new Map() };
  const key = `${request.source} ${source.isolation} ${request.groupId}`;
  const set: OffsetSet = cache.sets.get(key) ?? new OffsetSet();
  reads.doneJobs = cache;
  cache.sets.set(key, set);
  set.forgetBefore(partition.logStartOffset);
  return set;
}

async function count(scan: Count): Promise<{ count: number; next: Offset | null }> {
  const { broker, endMs, partition, request, steps } = scan;
  const isOfJobs = request.source === "jobs";
  const { window } = isOfJobs ? await currentState(broker, request.groupId, partition) : {};
  if (isOfJobs && window === undefined) {
    return { count: 0, next: null };
  }
  const end = Math.min(partition.highWatermark, window?.next ?? Infinity);
  const set = setOf(scan);
  let total = 0;
  let offset = request.from;
  do {
    offset = Math.max(offset, partition.logStartOffset);
    const range = window ? doneRangeFrom(window, offset) : { from: offset, to: end };
    offset = range.from;
    const to = Math.min(range.to, end);
    if (offset < to) {
      const part = set.count(offset, to) ?? (await read(scan, set, { from: offset, to }, end));
      total += part.count;
      offset = part.to;
    }
    await steps.next();
  } while (offset < end && broker.runtime.clock.monotonicMs() < endMs);
  return { count: total, next: offset < end ? offset : null };
}

/** Counts the start of a range that the set does not know, and reads ahead up to `end`. */
async function read(
  scan: Count,
  set: OffsetSet,
  range: { readonly from: Offset; readonly to: Offset },
  end: Offset,
): Promise<{ count: number; to: Offset }> {
  const { broker, cursor, endMs, partition, request, source, steps } = scan;
  // An open transaction may still add jobs behind this offset.
  const stableEnd = partition.readableEnd(source.isolation);
  const limit = Math.min(end, range.from + READ_OFFSETS.limit, set.nextKnown(range.from));
  const found: EndedJob[] = [];
  let offset = range.from;
  do {
    const batch = await cursor.getAcknowledged(offset, source.isolation);
    const batchEnd = Math.min(batch.header.lastOffset + 1, limit);
    for (const own of batch.offsets.slice(batch.indexOf(offset), batch.indexOf(batchEnd))) {
      const record = batch.record(own);
      const ended = record && source.jobOf(record);
      found.push(...(ended ? [ended] : []));
    }
    offset = batchEnd;
    await steps.next();
  } while (offset < limit && broker.runtime.clock.monotonicMs() < endMs);
  const { jobs, isFinal } =
    request.source === "results" ? await checkResults(scan, found) : { jobs: found, isFinal: true };
  const offsets = jobs.map((ended) => ended.source.offset);
  if (isFinal && offset <= stableEnd) {
    set.add(range.from, offset, offsets);
  }
  const to = Math.min(offset, range.to);
  return { count: offsets.filter((own) => own < to).length, to };
}

/** Applies the rules of the list. A mirror cannot finish a job that has a result, so its judgement is not final. */
async function checkResults(
  scan: Count,
  found: readonly EndedJob[],
): Promise<{ jobs: EndedJob[]; isFinal: boolean }> {
  const { reader } = scan;
  const repeats = new Set(found.length === 0 ? [] : await repeatsAmong(scan, found));
  const firsts: EndedJob[] = [];
  for (const ended of found) {
    if (!(repeats.has(ended.source.offset) && (await isSecondResult(reader, ended)))) {
      firsts.push(ended);
    }
  }
  const states = await Promise.all(
    firsts.map(async (ended) => {
      const job = await reader.jobAt(placeOf(ended));
      return job && (await adoptResult(reader, job));
    }),
  );
  return {
    jobs: firsts.filter((_, at) => (states[at]?.job.state ?? DONE) === DONE),
    isFinal: !states.some((job) => job !== undefined && isUnfinished(job)),
  };
}
