import { randomUUID } from "node:crypto";
import { readArgument, readOptions, refusal, rule, warnerOf } from "@millrace/client-core";
import type { AddOptions, Millrace, ProducerRecord, QueueDefinition } from "millrace";
import { Client, Queue } from "millrace/internal";
import { Connection, DURABLY } from "./connection.js";
import { aPool, aTransaction, type OutboxTransaction, refuseUnknown } from "./database.js";
import { type NewQueue, valuesOf } from "./outbox-row.js";
import type { PgPool } from "./pg-types.js";
import { type RelayOptions, relay } from "./relay.js";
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

/** A resend waits for the relay's round, and may then update millions of rows. */
const RESEND_MS = 3_600_000;

const backlogOf = (table: string): string => `select count(*)::text, count(error)::text as failed,
  coalesce(extract(epoch from clock_timestamp() - min(created_at)) * 1000, 0)::text as age,
  (select error from ${table} where sent_at is null and retry_at is not null order by position limit 1)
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
   * @throws MillraceError `INVALID_ARGUMENT`, `INVALID_CONFIG_VALUE`, `INVALID_CONFIG` if the pool's table
   *   is missing or in doubt, and the errors of the statement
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
    await using connection = await Connection.open(this.#pool, { statementMs: RESEND_MS });
    return await withTable(this.#pool, connection, "millrace_outbox", async (table) => {
      // A program that has ended meanwhile sends no commit.
      const results = await connection.run(
        ...connection.begin,
        `select pg_advisory_xact_lock(${relayLockOf(table)})`,
        `update ${table} set sent_at = null where sent_at >= '${since.toISOString()}'`,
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
      const text = insertOf(this.#pool);
      const running = typeof tx === "function" ? tx(text, values) : tx.query(text, values);
      if (typeof running?.then !== "function") {
        throw refusal("tx: the function must return the promise of its statement");
      }
      await Promise.resolve(running).then(
        (result) => noteInsert(this.#pool, result),
        (error: unknown) => throwOfInsert(this.#pool, error),
      );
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
