// Stores what a handler returns, and only then lets the job be acknowledged. A job that is done
// therefore has its result, in every consistent copy of the cluster.

import { findJob, resultOf } from "@millrace/client-admin";
import { ageHeadersOf, type HeldJob, jobIdOf, type ResultKeeper } from "@millrace/client-consumer";
import { retryLog } from "@millrace/client-core";
import type { ProducerRecord } from "@millrace/client-producer";
import { withCopiedBytes } from "@millrace/client-producer";
import {
  JOB_ERROR_HEADER,
  JOB_FOLLOWS_HEADER,
  JOB_KEY_HEADER,
  JOB_RECORD_HEADER,
  JOB_RUN_HEADER,
  jobIdAt,
  jobRunText,
  MillraceError,
  madeFor,
  queueActions,
  RECORD_COPY_HEADER,
  RECORD_ID_HEADER,
  reasonOf,
} from "@millrace/protocol";
import type { Serde } from "../typed/serde.js";
import { EncodedResult } from "./encoded-result.js";
import { hasCode, isMissing } from "./error-codes.js";
import type { QueueParts } from "./queue-parts.js";
import { tellParent } from "./steps/queue-steps.js";

/** The pause between two attempts to write a result. */
const PAUSE_MS = 250;
/** After the end of its run, a result that cannot be written is tried for this long. */
const AFTER_END_MS = 10_000;
/** If an earlier result cannot be looked up within this time, the job runs again. */
const LOOK_UP_MS = 5_000;
const NOT_STORED = "a job's result could not be stored, so the job runs again";

export interface ResultTarget<Result> {
  readonly queue: string;
  readonly topic: string;
  readonly serde: Serde<Result, unknown>;
  /** Creates the topic again after its deletion. */
  createTopic(): Promise<void>;
}

export class ResultWriter<Result> implements ResultKeeper {
  readonly #parts: QueueParts;
  readonly #target: ResultTarget<Result>;
  /** The jobs whose handlers have called `accept`, which they need not await. */
  readonly #accepted = new WeakMap<HeldJob, Promise<unknown>>();

  constructor(parts: QueueParts, target: ResultTarget<Result>) {
    this.#parts = parts;
    this.#target = target;
  }

  get serde(): Serde<Result, unknown> {
    return this.#target.serde;
  }

  async has({ record }: HeldJob): Promise<boolean> {
    const query = this.#parts.queryOf({ timeoutMs: LOOK_UP_MS });
    const name = { topic: record.topic, jobId: jobIdOf(record) };
    try {
      return (await resultOf(query, name, record)) !== undefined;
    } catch (error) {
      // A worker needs no right to read results. A look at the job makes its leader adopt one.
      const look = hasCode(error, "TOPIC_AUTHORIZATION_FAILED")
        ? findJob(query, record)
        : undefined;
      return (await look?.catch(() => undefined))?.status.state === "done";
    }
  }

  async finish(job: HeldJob, value: unknown): Promise<void> {
    const accepted = this.#accepted.get(job);
    if (accepted !== undefined) {
      await accepted;
    } else if (!job.isSettled) {
      try {
        const isStored = await this.#store(job, value as Result);
        job.settle(isStored ? queueActions.accept : queueActions.release);
      } catch (unfit) {
        this.#reject(job, unfit);
      }
    }
  }

  /** Stores the result of `job.accept(result)`, and resolves when the job is finished. */
  accept(job: HeldJob, value: Result): Promise<void> {
    if (job.isSettled || this.#accepted.has(job)) {
      throw new MillraceError("INVALID_ARGUMENT", "the job is settled already", { fatal: false });
    }
    const accepted = this.#store(job, value).then(
      (isStored) => {
        if (isStored) {
          return job.record.accept();
        }
        job.settle(queueActions.release);
        throw job.isLost ? job.lossReason : new MillraceError("CLOSED", NOT_STORED);
      },
      (unfit: unknown) => {
        this.#reject(job, unfit);
        throw unfit;
      },
    );
    this.#accepted.set(
      job,
      accepted.catch(() => undefined),
    );
    return accepted;
  }

  /** The notes may be lost: callers that wait and the job's parent also find the failure by themselves. */
  noteFailure(job: HeldJob): void {
    const told = tellParent(() => this.#parts.runs, job.record, { error: job.errorText ?? "" });
    this.#parts.lookUps.add(
      Promise.resolve(told).catch((error: unknown) =>
        this.#parts.runs.warn(
          "a job could not tell its parent that it has failed, so the parent learns that later",
          error,
        ),
      ),
    );
    const record = this.#recordOf(job, null);
    const headers = [...(record.headers ?? []), { key: JOB_ERROR_HEADER, value: job.errorText }];
    this.#parts.resultProducer.send({ ...record, headers }).catch(() => undefined);
  }

  /** Another attempt would do the work again, and most likely return the same. */
  #reject(job: HeldJob, unfit: unknown): void {
    if (!job.isSettled) {
      void job.record.reject(unfit);
    }
  }

  /**
   * Resolves to false if the result must not be stored, or could not be.
   * @throws MillraceError `INVALID_RECORD`, `RECORD_TOO_LARGE` for a result that can never be stored
   */
  async #store(job: HeldJob, value: Result): Promise<boolean> {
    // A handler whose signal has aborted may have returned half of its work.
    if (job.isRemoved || !job.isComplete) {
      return false;
    }
    const { cluster, resultProducer } = this.#parts;
    const { clock } = cluster.runtime;
    const encoded = withCopiedBytes(this.#recordOf(job, this.#encode(value)));
    const record =
      cluster.brokerClock?.isStale === true && (await cluster.brokerClock.renew())
        ? { ...encoded, timestamp: this.#recordOf(job, null).timestamp }
        : encoded;
    const tell = (): Promise<void> | undefined =>
      tellParent(() => this.#parts.runs, job.record, { value: record.value ?? null });
    const startMs = clock.monotonicMs();
    let giveUpAtMs = Number.POSITIVE_INFINITY;
    let isTold = false;
    do {
      try {
        // A result expires, so a child is done only once its parent has a copy.
        const told = isTold ? undefined : tell();
        if (told !== undefined) {
          await told;
        }
        isTold = true;
        await resultProducer.send(record);
        return true;
      } catch (error) {
        const forMs = clock.monotonicMs() - startMs;
        await (isTold
          ? this.#recover(error, forMs)
          : this.#pause("giving a job's result to its parent", error, forMs));
      }
      if (job.runEnd?.aborted === true) {
        giveUpAtMs = Math.min(giveUpAtMs, clock.monotonicMs() + AFTER_END_MS);
      }
    } while (!job.isLost && clock.monotonicMs() < giveUpAtMs);
    if (!job.isRemoved) {
      const { offset, partition, topic } = job.record;
      cluster.runtime.logger.warn({ topic, partition, offset }, NOT_STORED);
    }
    return false;
  }

  /** An operator can mend every other cause, so the job waits under its lock and uses no attempt. */
  async #recover(error: unknown, forMs: number): Promise<void> {
    const { topic } = this.#target;
    if (hasCode(error, "RECORD_TOO_LARGE", "MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE")) {
      const message = `the job's result is too large for topic ${topic} (${reasonOf(error)}); store it elsewhere and return its address, or raise the topic's max.message.bytes`;
      throw new MillraceError("RECORD_TOO_LARGE", message, { cause: error, fatal: false });
    }
    if (hasCode(error, "INVALID_RECORD", "INVALID_TIMESTAMP")) {
      const message = `topic ${topic} refuses the job's result: ${reasonOf(error)}`;
      throw new MillraceError("INVALID_RECORD", message, { cause: error, fatal: false });
    }
    const problem = isMissing(error)
      ? await this.#target.createTopic().catch((cause: unknown) => cause)
      : error;
    await this.#pause("storing a job's result", problem, forMs);
  }

  async #pause(operation: string, problem: unknown, forMs: number): Promise<void> {
    const { runtime } = this.#parts.cluster;
    if (problem !== undefined) {
      retryLog(runtime, { operation, topic: this.#target.topic }).retrying(problem, forMs);
    }
    await runtime.clock.sleep(PAUSE_MS);
  }

  #encode(value: Result): Uint8Array | string | null {
    try {
      return value instanceof EncodedResult ? value.bytes : this.#target.serde.serialize(value);
    } catch (cause) {
      const message = `the job's result does not fit the result of queue ${this.#target.queue}: ${reasonOf(cause)}`;
      throw new MillraceError("INVALID_RECORD", message, { cause, fatal: false });
    }
  }

  #recordOf({ record, startedAtMs }: HeldJob, value: Uint8Array | string | null): ProducerRecord {
    const jobId = jobIdOf(record);
    const {
      brokerClock,
      runtime: { clock },
    } = this.#parts.cluster;
    const nowMs = Math.floor(clock.nowMs());
    const tookMs = startedAtMs === undefined ? 0 : Math.floor(clock.monotonicMs() - startedAtMs);
    const run = { attempts: record.attempt, startedAt: nowMs - tookMs, finishedAt: nowMs };
    return {
      topic: this.#target.topic,
      // Callers follow one partition, even if the topic gets more.
      partition: 0,
      key: jobId,
      value,
      // The search for a result begins at its job's time, whatever this machine's clock says.
      timestamp: Math.max(brokerClock?.timestampFor(nowMs) ?? nowMs, record.timestamp),
      headers: [
        // As a copy, the id takes no room in the index, and the result of a reused id is stored too.
        { key: RECORD_ID_HEADER, value: jobId },
        { key: RECORD_COPY_HEADER, value: "" },
        { key: JOB_RECORD_HEADER, value: jobIdAt(record) },
        { key: JOB_RUN_HEADER, value: jobRunText(run) },
        { key: JOB_KEY_HEADER, value: record.key },
        ...ageHeadersOf(record),
        ...record.headers.filter(({ key }) => key === JOB_FOLLOWS_HEADER),
      ].map((header) => madeFor("send", header)),
    };
  }
}
