// The three kinds of log that tell of ended jobs: dead letters, results, and the jobs' own topic.

import type { DecodedRecord, Offset, RequestOf, ResponseOf } from "@millrace/protocol";
import {
  countsFor,
  JOB_ERROR_HEADER,
  JOB_PREVIEW_BYTES,
  JOB_RECORD_HEADER,
  JOB_RUN_HEADER,
  jobIdAt,
  parseJobRecord,
  parseJobRun,
  recordIdProblem,
} from "@millrace/protocol";
import { firstIndexWhere } from "@millrace/runtime";
import { COMMITTED, type Isolation, type Partition } from "../../../../partitions/partition.js";
import type { QueueBroker } from "../../services.js";
import { QueueSettings } from "../../settings/queue-settings.js";
import { noContent } from "../job/job-answer.js";
import { failureIn, headerOf } from "../job/side-records.js";
import { listedContentOf } from "../leader/job-content.js";
import { currentState } from "../leader/queue-figures.js";
import { inState, jobOf } from "../leader/queue-jobs.js";
import { foundOf } from "../leader/search-records.js";

type Request = Omit<RequestOf<"readEndedJobs">, "before" | "limit" | "topicId">;
export type EndedJob = ResponseOf<"readEndedJobs">["jobs"][number];

export interface EndedSource {
  readonly isolation: Isolation;
  /** Returns the offset if its record is worth a read, and else a lower one to try. */
  seek(offset: Offset): Offset;
  /** Returns undefined for a record that tells of no ended job of this queue. */
  jobOf(record: DecodedRecord): EndedJob | undefined;
}

const DONE = inState("done", null);

function entryOf(
  request: Request,
  record: DecodedRecord,
  partition: number,
  job: EndedJob["job"],
): EndedJob {
  const name = job.recordId ?? job.token ?? "";
  return {
    source: { partition: request.partition, offset: record.offset, time: record.timestamp },
    jobId:
      recordIdProblem(name) === undefined
        ? name
        : jobIdAt({ ...job, partition, topic: request.topic }),
    partition,
    job,
    content:
      request.withContent && request.source !== "results" ? listedContentOf(record) : undefined,
  };
}

function letters(request: Request): EndedSource {
  const { finished, groupId, topic: topicName } = request;
  return {
    isolation: COMMITTED,
    seek(offset) {
      const span =
        finished[firstIndexWhere(finished.length, (at) => (finished[at]?.to ?? 0) > offset)];
      return span !== undefined && span.from <= offset ? span.from - 1 : offset;
    },
    jobOf(record) {
      const failure = failureIn({ groupId, topicName }, foundOf(record, JOB_PREVIEW_BYTES));
      return (
        failure &&
        entryOf(request, record, failure.record.partition, {
          ...jobOf(record, failure.job),
          ...failure.job,
        })
      );
    },
  };
}

function results(request: Request): EndedSource {
  return {
    isolation: COMMITTED,
    seek: (offset) => offset,
    jobOf(record) {
      const found = foundOf(record, request.withResult ? Number.POSITIVE_INFINITY : 0);
      const place = parseJobRecord(request.topic, headerOf(found, JOB_RECORD_HEADER) ?? "");
      if (place === undefined || headerOf(found, JOB_ERROR_HEADER) !== undefined) {
        return undefined;
      }
      const { offset, partition, timestamp } = place;
      return {
        ...entryOf(request, record, partition, { ...jobOf(record, DONE), offset, timestamp }),
        job: { ...DONE, ...noContent, offset, timestamp },
        result: request.withResult ? found.value : undefined,
        run: parseJobRun(headerOf(found, JOB_RUN_HEADER), record.timestamp),
      };
    },
  };
}

async function jobs(
  request: Request,
  broker: QueueBroker,
  partition: Partition,
): Promise<EndedSource> {
  const { groupId, topic } = request;
  const { defaults, window } = await currentState(broker, groupId, partition);
  return {
    isolation: new QueueSettings(groupId, broker).isolation(defaults),
    seek(offset) {
      if (window === undefined || offset >= window.next) {
        return (window?.next ?? 0) - 1;
      }
      const outcome = window.outcomes.of(offset);
      if (outcome !== "done") {
        // The outcomes are known from one offset on.
        return outcome === "unknown" ? -1 : outcome.first - 1;
      }
      return window.isUnfinished(offset) || window.removed.has(offset)
        ? window.parked.startOfFullPage(offset) - 1
        : offset;
    },
    jobOf: (record) =>
      countsFor({ kind: "group", groupId }, record, topic)
        ? entryOf(request, record, request.partition, jobOf(record, DONE))
        : undefined,
  };
}

export const endedSources: Record<
  Request["source"],
  (
    request: Request,
    broker: QueueBroker,
    partition: Partition,
  ) => EndedSource | Promise<EndedSource>
> = { jobs, letters, results };
