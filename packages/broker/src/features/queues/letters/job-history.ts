// Collects what a queue still knows about the other jobs of some failed jobs' ids.

import {
  type DecodedRecord,
  followedJobIn,
  JOB_TOKEN_HEADER,
  type JobRecord,
  type Offset,
  parseFirstRecord,
  RECORD_COPY_HEADER,
  RECORD_ID_HEADER,
  REPLAY_FIRST_HEADER,
  rangesAt,
  replayGroupIn,
  replayOriginIn,
} from "@millrace/protocol";
import { inParallel } from "../../../partitions/in-parallel.js";
import { headerText } from "../../../util/header-text.js";
import type { QueueReader } from "../answers/job/queue-reader.js";
import { delayedJobOf, delayLogTopic } from "../answers/peers/peer-requests.js";
import { countDelayed } from "../requests/jobs/sweep-jobs.js";
import { PeerLog } from "./peer-log.js";

export interface JobPlace extends Omit<JobRecord, "topic"> {
  /** The log has lost the record, so newer ones can have its offset, or a lower one. */
  isLost?: boolean | undefined;
}

/** A job is as old as its first record. */
export interface AgedJob {
  readonly place: JobPlace;
  first: JobPlace;
}

export interface NamedRecord extends AgedJob {
  /** The failed record that it replays, as `PARTITION@OFFSET`. */
  readonly replayOf: string | undefined;
  /** Its id is copied from another record. */
  readonly isCopy: boolean;
  readonly isSuccessor: boolean;
}

interface FailedJob extends AgedJob {
  /** Only an id that a sender has chosen can have several jobs. */
  readonly hasOwnId: boolean;
}

type ById = ReadonlyMap<string, readonly FailedJob[]>;

/** For fewer ids, a question for each costs less than a count of the queue's delayed jobs. */
const COUNTED_IDS_MIN = 4;

export const placeName = ({ offset, partition }: JobPlace): string => `${partition}@${offset}`;

/** Resolves to the ids that have a delayed job, each with whether that is a successor. */
async function findDelayed(
  { broker, topic }: QueueReader,
  jobIds: readonly string[],
): Promise<Map<string, boolean>> {
  const delayed = new Map<string, boolean>();
  const schedule = delayLogTopic(broker);
  if (schedule && (jobIds.length < COUNTED_IDS_MIN || (await countDelayed(broker, topic)) > 0)) {
    await inParallel(jobIds, async (recordId) => {
      const found = await delayedJobOf(broker, topic.topicId, recordId);
      if (found !== undefined) {
        delayed.set(recordId, found.successor !== undefined);
      }
    });
  }
  return delayed;
}

export class JobHistory {
  readonly reader: QueueReader;
  /** By id: whether its delayed job is a successor. */
  readonly delayed: ReadonlyMap<string, boolean>;
  readonly #logs: readonly PeerLog[];
  /** By id, in the order of each partition. An id whose failed jobs are its only records has no entry. */
  readonly #records = new Map<string, Map<string, NamedRecord>>();
  /** By partition, the time of its first record. */
  readonly #startTimes = new Map<number, Promise<number>>();

  private constructor(
    reader: QueueReader,
    delayed: ReadonlyMap<string, boolean>,
    logs: readonly PeerLog[],
  ) {
    this.reader = reader;
    this.delayed = delayed;
    this.#logs = logs;
  }

  /** Also sets `isLost` in the places of the failed jobs. */
  static async of(reader: QueueReader, byId: ById): Promise<JobHistory> {
    const own = [...byId].filter(([, [job]]) => job?.hasOwnId);
    // A job moves from the delay log to its topic, so this order cannot miss it.
    const delayed = await findDelayed(
      reader,
      own.map(([jobId]) => jobId),
    );
    const logs = await PeerLog.openAll(reader.broker, reader.topic);
    const history = new JobHistory(reader, delayed, logs);
    const places = new Set(own.flatMap(([, jobs]) => jobs.flatMap((it) => [it.place, it.first])));
    const dated = [...places].filter(({ timestamp }) => Number.isSafeInteger(timestamp));
    const byPartition = Map.groupBy(
      dated.sort((one, other) => one.offset - other.offset),
      (it) => it.partition,
    );
    for (const place of dated.filter(({ partition }) => partition >= logs.length)) {
      place.isLost = true;
    }
    await Promise.all(
      logs.map((log) => history.#read(log, byId, byPartition.get(log.partition) ?? [])),
    );
    return history;
  }

  /** For each partition, the offset from which on the history lacks records. */
  get ends(): Offset[] {
    return this.#logs.map(({ bounds }) => bounds.end);
  }

  recordsOf(jobId: string): NamedRecord[] {
    return [...(this.#records.get(jobId)?.values() ?? [])];
  }

  /** Resolves to whether a job that is newer than this record may be lost or deleted. */
  async hasGapAfter({ isLost, offset, partition, timestamp }: JobPlace): Promise<boolean> {
    for (const log of this.#logs) {
      const { start } = log.bounds;
      if (
        log.partition === partition
          ? start > offset + 1
          : start > 0 && !((await this.#startTime(log)) < timestamp)
      ) {
        return true;
      }
    }
    return isLost === true;
  }

  /** Whether the history has no gap, whatever the record. */
  get isWhole(): boolean {
    return this.#logs.every(({ bounds }) => bounds.start === 0);
  }

  #startTime(log: PeerLog): Promise<number> {
    const { end, start } = log.bounds;
    const time =
      this.#startTimes.get(log.partition) ??
      log
        .records([{ from: start, to: end }])
        .next()
        .then(({ value }) => value?.timestamp ?? Number.POSITIVE_INFINITY);
    this.#startTimes.set(log.partition, time);
    return time;
  }

  async #read(log: PeerLog, byId: ById, places: readonly JobPlace[]): Promise<void> {
    const { partition } = log;
    const jobIds = [...byId.keys()];
    const { areLost, offsets } = await log.find({ jobIds, places });
    for (const [at, place] of places.entries()) {
      place.isLost = areLost[at];
    }
    const wanted = jobIds.flatMap((jobId, at) => {
      const [found = [], jobs = []] = [offsets[at], byId.get(jobId)];
      const own = jobs.filter(({ place }) => place.partition === partition && !place.isLost);
      const isAlone = this.#logs.length === 1 && !this.delayed.has(jobId) && own.length === 1;
      return isAlone && found.every((offset) => offset === own[0]?.place.offset) ? [] : found;
    });
    for await (const record of log.records(rangesAt(wanted))) {
      const { headers } = record;
      for (const jobId of [RECORD_ID_HEADER, JOB_TOKEN_HEADER].map(
        (name) => headerText(headers, name) ?? "",
      )) {
        if (byId.has(jobId)) {
          this.#add(
            jobId,
            { partition, offset: record.offset, timestamp: record.timestamp },
            headers,
          );
        }
      }
    }
  }

  #add(jobId: string, place: JobPlace, headers: DecodedRecord["headers"]): void {
    const { groupId, topicName } = this.reader;
    if ((replayGroupIn(headers, topicName) ?? groupId) !== groupId) {
      return;
    }
    const known = this.#records.get(jobId) ?? new Map<string, NamedRecord>();
    const isCopy = headers.some(({ key }) => key === RECORD_COPY_HEADER);
    const replayOf = replayOriginIn(headers, topicName);
    let first = place;
    if (replayOf !== undefined && isCopy) {
      // A retry that a release up to 0.9.0 has stored names only the record before it.
      const [partition, offset = place.offset] = replayOf.split("@").map(Number);
      const named =
        parseFirstRecord(topicName, headerText(headers, REPLAY_FIRST_HEADER)) ??
        (partition === place.partition && offset < place.offset ? { ...place, offset } : place);
      first = known.get(placeName(named))?.first ?? named;
    }
    const isSuccessor = followedJobIn(headers, topicName) !== undefined;
    const named = { place, first, replayOf, isCopy, isSuccessor };
    this.#records.set(jobId, known.set(placeName(place), named));
  }
}
