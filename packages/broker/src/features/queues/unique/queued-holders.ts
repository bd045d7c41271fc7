// Finds the jobs in a led partition that have the ids of new unique jobs.

import {
  contentChecksum,
  delayedJobId,
  EXPIRY_HEADER,
  jobStates,
} from "@millrace/protocol/internal";
import { createTextDecoder } from "@millrace/runtime";
import { BatchCursor } from "../../../partitions/batch-cursor.js";
import { inParallel } from "../../../partitions/in-parallel.js";
import type { Partition } from "../../../partitions/partition.js";
import type { SentJob } from "../../scheduling/shared.js";
import { adoptResult } from "../answers/job-answer.js";
import { type FoundJob, isUnfinished, ownsName, rightfulJobs } from "../answers/job-rules.js";
import type { QueueReader } from "../answers/queue-reader.js";
import { UNCOMMITTED } from "../queue-settings.js";
import { jobName, mayHaveName } from "../search/named-records.js";
import { readOwnJobs } from "../search/read-jobs.js";
import type { Holder } from "./holder.js";

const RUNNING = jobStates.indexOf("running");
const PARALLEL_LOOKUPS = 256;

const decoder = createTextDecoder();

export class QueuedHolders {
  readonly #reader: QueueReader;
  readonly #partition: Partition;

  constructor(reader: QueueReader, partition: Partition) {
    this.#reader = reader;
    this.#partition = partition;
  }

  /**
   * Resolves to each job's own record from an earlier attempt, or else to an unfinished job with its id.
   * @param schedulePartitionOf returns the partition that a job's token names
   */
  async find(
    jobs: readonly SentJob[],
    schedulePartitionOf: (recordId: string) => number,
  ): Promise<Map<SentJob, Holder>> {
    const tokenNameOf = ({ recordId, token }: SentJob): string =>
      delayedJobId({ partition: schedulePartitionOf(recordId), token });
    const mayOccur = (name: string): boolean =>
      mayHaveName(this.#reader.broker, this.#partition, jobName(name));
    const ids = new Set([...new Set(jobs.map(({ recordId }) => recordId))].filter(mayOccur));
    const known = jobs.filter(({ recordId }) => ids.has(recordId));
    const named = await this.#read([...ids, ...known.map(tokenNameOf).filter(mayOccur)], false);
    const unfinished = await this.#unfinished([...ids], named);
    const holders = new Map<SentJob, Holder>();
    for (const sent of known) {
      const own = named.get(tokenNameOf(sent))?.find((it) => ownsName(it, sent.recordId));
      const holder = own ? holderOf(own, sent.token, null) : unfinished.get(sent.recordId);
      if (holder !== undefined) {
        holders.set(sent, holder);
      }
    }
    return holders;
  }

  async #unfinished(
    ids: readonly string[],
    named: ReadonlyMap<string, readonly FoundJob[]>,
  ): Promise<Map<string, Holder>> {
    // A record with a copied id counts only if it is the retry of a failed job.
    const withCopies = ids.filter((id) =>
      named.get(id)?.some((it) => isUnfinished(it) && !ownsName(it, id)),
    );
    const histories = await this.#read(withCopies, true);
    const candidates = ids.flatMap((id) => {
      const history = histories.get(id)?.filter(({ job }) => job.recordId === id);
      const jobs = history ? rightfulJobs(history, id, false) : (named.get(id) ?? []);
      return jobs.filter(isUnfinished);
    });
    const current: FoundJob[] = [];
    const adopt = async (found: FoundJob): Promise<void> => {
      current.push(await adoptResult(this.#reader, found, { isStrict: true }));
    };
    await inParallel(candidates, adopt, PARALLEL_LOOKUPS);
    return await this.#unexpired(current.filter(isUnfinished));
  }

  /** A job whose `ttlMs` is over waits until a worker skips it. It will never run, so it holds no id. */
  async #unexpired(jobs: readonly FoundJob[]): Promise<Map<string, Holder>> {
    const { clock, compute } = this.#reader.broker.runtime;
    const cursor = new BatchCursor(this.#partition, compute, 1);
    const holders = new Map<string, Holder>();
    for (const found of jobs.toSorted((one, other) => one.job.offset - other.job.offset)) {
      const { offset, recordId, state } = found.job;
      const isKept = offset >= this.#partition.logStartOffset;
      const record = isKept ? (await cursor.get(offset, UNCOMMITTED)).record(offset) : undefined;
      const expiry = record?.headers.findLast(({ key }) => key === EXPIRY_HEADER)?.value;
      const hasExpired = expiry && Number(decoder.decode(expiry)) <= clock.nowMs();
      if (record !== undefined && recordId !== null && (state === RUNNING || !hasExpired)) {
        holders.set(
          recordId,
          holderOf(found, undefined, contentChecksum(record.key, record.value)),
        );
      }
    }
    return holders;
  }

  async #read(names: readonly string[], isThorough: boolean): Promise<Map<string, FoundJob[]>> {
    const wanted = names.map((name) => ({ name, isThorough }));
    const named =
      names.length === 0 ? [] : await readOwnJobs(this.#reader.broker, this.#partition, wanted);
    return new Map(
      names.map((name, at) => [name, (named[at] ?? []).map((it) => ({ ...it, partition: 0 }))]),
    );
  }
}

const holderOf = (
  { job: { offset, timestamp } }: FoundJob,
  token: string | undefined,
  checksum: number | null,
): Holder => ({ token, checksum, offset, timestamp, scheduledId: null });
