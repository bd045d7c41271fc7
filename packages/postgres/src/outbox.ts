import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import {
  abortSignal,
  brokersNowMs,
  duration,
  integerFrom,
  linkSignals,
  optional,
  readArgument,
  readOptions,
  refusal,
  rule,
  throwIfAborted,
  underSignal,
  warnerOf,
  whenTransactionsEnded,
} from "@millrace/client-core";
import { asJobRowId, MillraceError, reasonOf } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type {
  AddOptions,
  Millrace,
  ProducerRecord,
  QueueDefinition,
  ResultOptions,
} from "millrace";
import { Client, Queue } from "millrace/internal";
import { Connection, DURABLY, isOutage } from "./connection.js";
import { aPool, aTransaction, type OutboxTransaction, refuseUnknown } from "./database.js";
import {
  type FollowRow,
  followValuesOf,
  IS_REMOVAL,
  neverStartedOf,
  UNSENT_REMOVAL,
  unsentJobsOf,
} from "./follow-rows.js";
import { type NewQueue, newQueueOf, RESENT_ATTEMPTS, valuesOf } from "./outbox-row.js";
import type { PgPool } from "./pg-types.js";
import { type RelayOptions, relay } from "./relay.js";
import { isMissingTopic } from "./row-jobs.js";
import { relayLockOf } from "./schema.js";
import { insertOf, noteInsert, throwOfInsert, withTable } from "./tables.js";

const refusedOptions = ["maxDelayMs", "replace", "signal", "transaction", "unique"] as const;

/** The options of a job in an outbox. */
export type OutboxAddOptions = Omit<AddOptions, "maxDelayMs" | "replace" | "signal" | "unique">;

/** The options of `resend`. */
export interface ResendOptions {
  /** A time before the backup, or before the last record that the mirror had. */
  readonly since: Date;
}

/** The rows that the relay has still to send. */
export interface OutboxBacklog {
  readonly count: number;
  /** The age of the oldest row; 0 without any. */
  readonly ageMs: number;
  /** The rows whose last send has failed. Each holds back the later rows of its key, unless it is a job that its queue refuses. */
  readonly failed: number;
  /** The error of the oldest such row. */
  readonly error: string | undefined;
}

const resendOptions = {
  since: rule<Date>(
    "a valid Date",
    (value) => value instanceof Date && !Number.isNaN(value.getTime()),
  ),
};

const resultOptions = {
  signal: optional(abortSignal),
  timeoutMs: optional(duration(integerFrom(0, 0x7fffffff))),
};

/** `result` looks for its row at intervals that grow between these. */
const LOOK_MS = { min: 10, max: 1_000 };

/** A resend waits for the relay's round, and may then update millions of rows. */
const RESEND_MS = 3_600_000;

const backlogOf = (table: string): string => `select count(*)::text, count(error)::text as failed,
  coalesce(extract(epoch from clock_timestamp() - min(created_at)) * 1000, 0)::text as age,
  (select error from ${table} where sent_at is null and retry_at is not null and error is not null order by position limit 1)
from ${table} where sent_at is null`;

/** Records and jobs that are sent exactly when a transaction of PostgreSQL commits. */
export class Outbox {
  readonly #client: Millrace;
  readonly #pool: PgPool;

  /** @internal */
  constructor(client: Millrace, pool: PgPool) {
    this.#client = client;
    this.#pool = pool;
  }

  /**
   * Finds the table through the pool. Await it at the start if transactions set their own `search_path` or role.
   * @throws MillraceError `INVALID_CONFIG` if the table is missing
   */
  async ready(): Promise<void> {
    await using connection = await Connection.open(this.#pool);
    await withTable(this.#pool, connection, "millrace_outbox", () => Promise.resolve());
  }

  /**
   * Writes the record into the transaction, and reaches no broker. For a typed topic, pass `topic.record(...)`.
   * @throws MillraceError `INVALID_ARGUMENT`, `INVALID_CONFIG_VALUE`, `RECORD_TOO_LARGE`, `INVALID_CONFIG` if the pool's table
   *   is missing or in doubt, and the errors of the statement
   */
  async send(tx: OutboxTransaction, record: ProducerRecord): Promise<void> {
    await this.#insertRecord(tx, record, undefined);
  }

  /**
   * Writes a job into the transaction, and reaches no broker. The relay creates the queue if it is missing.
   * @throws MillraceError `INVALID_RECORD` for data that does not fit the queue's schema, and as `send`
   */
  async add<In, Out, ResultIn, ResultOut>(
    tx: OutboxTransaction,
    definition: QueueDefinition<In, Out, ResultIn, ResultOut>,
    data: NoInfer<In>,
    options: OutboxAddOptions = {},
  ): Promise<{ readonly jobId: string }> {
    const refused = refusedOptions.find((name) => Object(options)[name]);
    if (refused !== undefined) {
      throw refusal(
        `${refused}: a job in an outbox cannot have this option, because the relay sends it later and may send it twice; use queue.add after the commit`,
      );
    }
    const queue = this.#client.queue(definition as QueueDefinition<In, unknown>);
    const record = Queue.recordOf(queue, data, options);
    const id = await this.#insertRecord(tx, record, newQueueOf(definition));
    return { jobId: options.id ?? id };
  }

  /**
   * Writes a notification into the transaction. The relay gives it to the job after that job's own row, as
   * `queue.notify` would. It logs and drops one that the job cannot get.
   * @throws MillraceError `INVALID_RECORD` for a value that is no JSON of up to 1 MiB, and as `send`
   */
  async notify<In, Out, ResultIn, ResultOut>(
    tx: OutboxTransaction,
    definition: QueueDefinition<In, Out, ResultIn, ResultOut>,
    jobId: string,
    name: string,
    value: unknown = null,
  ): Promise<void> {
    await this.#insertFollower(tx, definition as QueueDefinition, jobId, [name, value]);
  }

  /**
   * Writes a removal into the transaction. The relay ends the unfinished jobs with this id that were added
   * before it, as `queue.remove` would. A job whose own row is still unsent never starts.
   * @throws MillraceError as `send`
   */
  async remove<In, Out, ResultIn, ResultOut>(
    tx: OutboxTransaction,
    definition: QueueDefinition<In, Out, ResultIn, ResultOut>,
    jobId: string,
  ): Promise<void> {
    await this.#insertFollower(tx, definition as QueueDefinition, jobId, undefined);
  }

  /**
   * Waits until the relay has sent the job's row, and then for its result. Call it after the commit.
   * @throws MillraceError as `queue.result`, and `UNKNOWN_JOB` for a job that was removed before it was sent
   */
  async result<In, Out, ResultIn, ResultOut>(
    definition: QueueDefinition<In, Out, ResultIn, ResultOut>,
    jobId: string,
    options: ResultOptions = {},
  ): Promise<ResultOut> {
    const { signal: given, timeoutMs } = readOptions(options, resultOptions, {}, refuseUnknown);
    const queue = this.#client.queue(definition);
    // This checks the id.
    Queue.jobsOfId(queue as Queue<unknown>, jobId);
    const job = { topic: queue.name, jobId };
    const timeout = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs);
    const { signal, unlink } = linkSignals([given, timeout]);
    let isUnsent = false;
    try {
      await this.#whenSent(job, signal, (it) => {
        isUnsent = it;
      });
      // An earlier job of the id must not answer for one that never started.
      const last = await queue.job(jobId, { signal });
      const hasEnded = last.state === "done" || last.state === "failed";
      if (
        hasEnded &&
        (await this.#has((table) => neverStartedOf(table, job, last.timestamp), signal))
      ) {
        const message = `job ${JSON.stringify(jobId)} was removed before its row was sent`;
        throw new MillraceError("UNKNOWN_JOB", message);
      }
      return await queue.result(jobId, { signal });
    } catch (cause) {
      throwIfAborted(given);
      const state = isUnsent
        ? "its row is unsent, so check that a relay runs and that box.backlog() has no error; the row stays"
        : "it goes on";
      const message = `job ${JSON.stringify(jobId)} has not ended within timeoutMs: ${timeoutMs} ms; ${state}, and result can be called again`;
      throw timeout?.aborted ? new MillraceError("REQUEST_TIMED_OUT", message, { cause }) : cause;
    } finally {
      unlink();
    }
  }

  /**
   * Sends the committed rows, until `signal` aborts or the client closes. It outlasts outages of the brokers
   * and of the database. Any number of processes may run it, and they take turns.
   * @throws MillraceError `INVALID_CONFIG` if the table is missing
   */
  relay(options: RelayOptions = {}): Promise<void> {
    return relay(this.#client, this.#pool, options);
  }

  /**
   * Lets the relay send the rows again that it has sent since a time, and resolves to their number. Call it
   * after a restore or a forced promotion, before the relays start. A job that its queue still has is not added again.
   */
  async resend(options: ResendOptions): Promise<number> {
    const { since } = readOptions(options, resendOptions, {}, refuseUnknown);
    await using connection = await Connection.open(this.#pool, { statementMs: RESEND_MS });
    return await withTable(this.#pool, connection, "millrace_outbox", async (table) => {
      // A program that has ended meanwhile sends no commit.
      const results = await connection.run(
        ...connection.begin,
        `select pg_advisory_xact_lock(${relayLockOf(table)})`,
        `update ${table} set sent_at = null, error = null, attempts = ${RESENT_ATTEMPTS}, retry_at = case when ${IS_REMOVAL} then ${UNSENT_REMOVAL}::timestamptz end
          where sent_at >= '${since.toISOString()}'`,
      );
      await connection.commit(`select ${DURABLY}`);
      return results.at(-1)?.rowCount ?? 0;
    });
  }

  /** Describes the unsent rows. Alert on `ageMs`. */
  async backlog(): Promise<OutboxBacklog> {
    await using connection = await Connection.open(this.#pool);
    const { rows } = await withTable(this.#pool, connection, "millrace_outbox", (table) =>
      connection.transact(backlogOf(table)),
    );
    const [{ age, count, error, failed }] = rows;
    return {
      count: Number(count),
      ageMs: Math.round(Number(age)),
      failed: Number(failed),
      error: error ?? undefined,
    };
  }

  /** Waits through an outage of the database, as `queue.result` does through one of the brokers. */
  async #has(select: (table: string) => string, signal: AbortSignalLike): Promise<boolean> {
    for (;;) {
      try {
        await using connection = await Connection.open(this.#pool, { signal });
        const { rowCount } = await withTable(this.#pool, connection, "millrace_outbox", (table) =>
          connection.transact(select(table)),
        );
        return rowCount !== 0;
      } catch (error) {
        if (!isOutage(error) || signal.aborted || this.#pool.ending || this.#client.isClosed) {
          throw error;
        }
        const { logger } = Client.clusterOf(this.#client).runtime;
        warnerOf(logger)(
          `box.result cannot use its database: ${reasonOf(error)}`,
          "it tries again",
        );
      }
      await underSignal(sleep(LOOK_MS.max), signal);
    }
  }

  async #whenSent(
    job: Pick<FollowRow, "jobId" | "topic">,
    signal: AbortSignalLike,
    onLook: (isUnsent: boolean) => void,
  ): Promise<void> {
    const cluster = Client.clusterOf(this.#client);
    for (let pauseMs = LOOK_MS.min; !this.#client.isClosed; pauseMs *= 1.5) {
      const isUnsent = await this.#has((table) => `${unsentJobsOf(table, [job])} limit 1`, signal);
      onLook(isUnsent);
      if (!isUnsent) {
        break;
      }
      await underSignal(sleep(Math.min(pauseMs, LOOK_MS.max)), signal);
    }
    // The relay may have sent the job in a transaction.
    await whenTransactionsEnded(cluster, job.topic, {
      signal,
      timeoutMs: cluster.requestTimeoutMs,
    }).catch((error: unknown) => isMissingTopic(error) || Promise.reject(error));
  }

  async #insertFollower(
    given: OutboxTransaction,
    definition: QueueDefinition,
    jobId: string,
    notification: readonly [name: string, value: unknown] | undefined,
  ): Promise<void> {
    const tx = readArgument(given, "tx", aTransaction);
    const jobs = Queue.jobsOfId(this.#client.queue(definition), jobId);
    const note = notification && jobs.noteOf(...notification);
    const at = brokersNowMs(Client.clusterOf(this.#client));
    const values = followValuesOf(definition, { at, id: randomUUID(), jobId, note });
    await this.#insert(tx, values, note === undefined);
  }

  /** Resolves to the row's id. */
  async #insertRecord(
    given: OutboxTransaction,
    record: ProducerRecord,
    queue: NewQueue | undefined,
  ): Promise<string> {
    const tx = readArgument(given, "tx", aTransaction);
    const { metadata, runtime } = Client.clusterOf(this.#client);
    const id = queue ? asJobRowId(randomUUID()) : randomUUID();
    const insert = async (traced: unknown): Promise<void> => {
      const row = {
        id,
        metadata,
        nowMs: runtime.clock.nowMs(),
        queue,
        warn: warnerOf(runtime.logger),
      };
      await this.#insert(tx, valuesOf(traced as ProducerRecord, row), false);
    };
    await (Client.sendTracerOf(this.#client)?.(record, insert) ?? insert(record));
    return id;
  }

  async #insert(
    tx: OutboxTransaction,
    values: (string | null)[],
    isRemoval: boolean,
  ): Promise<void> {
    const text = insertOf(this.#pool, isRemoval);
    const running = typeof tx === "function" ? tx(text, values) : tx.query(text, values);
    if (typeof running?.then !== "function") {
      throw refusal("tx: the function must return the promise of its statement");
    }
    await Promise.resolve(running).then(
      (result) => noteInsert(this.#pool, result),
      (error: unknown) => throwOfInsert(this.#pool, error),
    );
  }
}

/**
 * Creates the outbox in the table `millrace_outbox` of the pool's database. The call sends nothing.
 * @example
 * ```ts
 * const box = outbox(client, pool);
 * await box.send(tx, { topic: "orders", key: "customer-7", value: "placed" });
 * ```
 */
export function outbox(client: Millrace, pool: PgPool): Outbox {
  readArgument(
    client,
    "client",
    rule("a Millrace client", (value) => value instanceof Client),
  );
  return new Outbox(client, readArgument(pool, "pool", aPool));
}
