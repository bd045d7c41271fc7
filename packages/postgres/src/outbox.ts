import { randomUUID } from "node:crypto";
import { readArgument, readOptions, refusal, rule, warnerOf } from "@millrace/client-core";
import type { AddOptions, Millrace, ProducerRecord, QueueDefinition } from "millrace";
import { Client, Queue } from "millrace/internal";
import {
  aPool,
  aTransaction,
  type OutboxTransaction,
  refuseUnknown,
  resultsOf,
  throwExplained,
  withConnection,
} from "./database.js";
import { INSERT, type NewQueue, valuesOf } from "./outbox-row.js";
import type { PgPool } from "./pg-types.js";
import { type RelayOptions, relay } from "./relay.js";
import { RELAY_LOCK } from "./schema.js";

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
  /** The rows whose last send has failed. Each holds back the later rows of its key. */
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

const BACKLOG = `select count(*)::text, count(error)::text as failed,
  coalesce(extract(epoch from clock_timestamp() - min(created_at)) * 1000, 0)::text as age,
  (select error from millrace_outbox where sent_at is null and retry_at is not null order by position limit 1)
from millrace_outbox where sent_at is null`;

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
   * Writes the record into the transaction, and reaches no broker. For a typed topic, pass `topic.record(...)`.
   * @throws MillraceError `INVALID_ARGUMENT`, `INVALID_CONFIG_VALUE`, and the errors of the statement
   */
  async send(tx: OutboxTransaction, record: ProducerRecord): Promise<void> {
    await this.#insert(tx, record, undefined);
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
    const { keepUnfinished, partitions, prioritized, retentionMs } = definition;
    const id = await this.#insert(tx, record, {
      keepUnfinished,
      partitions,
      prioritized,
      retentionMs,
    });
    return { jobId: options.id ?? id };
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
   * after a restore or a forced promotion, before the relays start.
   */
  async resend(options: ResendOptions): Promise<number> {
    const { since } = readOptions(options, resendOptions, {}, refuseUnknown);
    return await withConnection(this.#pool, async (tx, commit) => {
      await resultsOf(tx, [
        "begin isolation level read committed",
        `select pg_advisory_xact_lock(${RELAY_LOCK})`,
      ]);
      const text =
        "update millrace_outbox set sent_at = null where sent_at >= $1::text::timestamptz";
      const { rowCount } = await tx.query(text, [since.toISOString()]);
      await commit();
      return rowCount ?? 0;
    });
  }

  /** Describes the unsent rows. Alert on `ageMs`. */
  async backlog(): Promise<OutboxBacklog> {
    const { rows } = await this.#pool.query(BACKLOG).catch(throwExplained);
    const [{ age, count, error, failed }] = rows;
    return {
      count: Number(count),
      ageMs: Math.round(Number(age)),
      failed: Number(failed),
      error: error ?? undefined,
    };
  }

  /** Resolves to the row's id. */
  async #insert(
    given: OutboxTransaction,
    record: ProducerRecord,
    queue: NewQueue | undefined,
  ): Promise<string> {
    const tx = readArgument(given, "tx", aTransaction);
    const { clock, logger } = Client.clusterOf(this.#client).runtime;
    const id = randomUUID();
    const insert = async (traced: unknown): Promise<void> => {
      const values = valuesOf(traced as ProducerRecord, {
        id,
        nowMs: clock.nowMs(),
        queue,
        warn: warnerOf(logger),
      });
      const running = typeof tx === "function" ? tx(INSERT, values) : tx.query(INSERT, values);
      if (typeof running?.then !== "function") {
        throw refusal("tx: the function must return the promise of its statement");
      }
      await Promise.resolve(running).catch(throwExplained);
    };
    await (Client.sendTracerOf(this.#client)?.(record, insert) ?? insert(record));
    return id;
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
