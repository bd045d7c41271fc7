// Sends the outbox's rows. Each round is one transaction: it takes the relays' lock, selects unsent rows,
// sends them, and marks exactly those. There is no cursor, because commits overtake positions.
//
// A row is visible before it is durable if its transaction has `synchronous_commit = off`. So a round takes only
// rows that an earlier transaction has seen, which has written and committed durably. That has flushed the log
// up to those rows, and has shown that the database takes writes.

import {
  abortSignal,
  duration,
  integerFrom,
  optional,
  readOptions,
  underSignal,
  withDefault,
} from "@millrace/client-core";
import { isMillraceError, reasonOf } from "@millrace/protocol";
import {
  type AbortSignalLike,
  atMostEvery,
  type ClientRuntime,
  type IsDue,
} from "@millrace/runtime";
import type { Duration, Millrace } from "millrace";
import { Client } from "millrace/internal";
import { Connection, DURABLY, isStatementTimeout, STATEMENT_MS, sweep } from "./connection.js";
import {
  keepTime,
  refuseUnknown,
  SWEEP_INTERVAL_MS,
  SWEPT_ROWS_MAX,
  textArray,
  WARNING_INTERVAL_MS,
} from "./database.js";
import { NEVER_STARTED, removedAmong, unsentJobsOf } from "./follow-rows.js";
import { COLUMNS, RESENT_ATTEMPTS } from "./outbox-row.js";
import type { PgPool } from "./pg-types.js";
import { REFUSED_JOB, Round } from "./round.js";
import { RowSender } from "./row-sender.js";
import { relayLockOf } from "./schema.js";
import { withTable } from "./tables.js";

/** The options of `relay`. */
export interface RelayOptions {
  /** Ends the relay after its current round. A database that is silent gets one more second. */
  readonly signal?: AbortSignalLike | undefined;
  /** The pause of an idle relay between two queries. Default: 50 ms. */
  readonly pollMs?: Duration | undefined;
  /** How long sent rows stay for `resend`. Default: seven days. */
  readonly keepMs?: Duration | undefined;
}

const relayOptions = {
  signal: optional(abortSignal),
  pollMs: withDefault(duration(integerFrom(1, 60_000)), 50),
  keepMs: keepTime(7 * 86_400_000),
};

const ROUND_ROWS_MAX = 500;
const ROUND_BYTES_MAX = 8 * 1024 * 1024;
const STATEMENT_MS_MAX = 16 * STATEMENT_MS;
const AFTER_ERROR_MS = 1_000;
/** The search passes all rows that are held back. It rests this many times as long as it has taken. */
const REST_FACTOR = 4;

/** The times at which a failed row's backoff counts as ended. */
const ALL_DUE = "now()";
const WITHOUT_FAILED = "'-infinity'";

/** A failed row holds back itself and the later rows of its key, unless its backoff has ended by this time. A refused job holds back no other. */
const dueAt = (table: string, time: string): string =>
  `from ${table} box where sent_at is null and (retry_at is null or retry_at <= ${time}) and not exists (
    select from ${table} failed
    where failed.retry_at > ${time} and failed.topic = box.topic and failed.key = box.key and failed.position < box.position
      and not starts_with(coalesce(failed.error, ''), '${REFUSED_JOB}')
  )`;

/** It changes nothing, but fails where a mark would. */
const touch = (table: string): string =>
  `update ${table} set sent_at = sent_at, error = error, attempts = attempts, retry_at = retry_at`;

/** Gives the positions of a round, unless another relay has the lock. */
const flushOf = (table: string, time: string): string =>
  `with due as (select position ${dueAt(table, time)} order by position limit ${ROUND_ROWS_MAX}), touched as (
    ${touch(table)} where position = (select min(position) from due) and pg_try_advisory_xact_lock(${relayLockOf(table)}) returning 1
  ) select string_agg(position::text, ',') as positions from due where exists (select from touched)`;

const roundOf = (table: string, time: string, positions: string): string =>
  `select ${COLUMNS} from (
    select *, sum(coalesce(octet_length(value), 0)) over (order by position rows between unbounded preceding and 1 preceding) as bytes_before
    ${dueAt(table, time)} and position = any('{${positions}}')
  ) sized where coalesce(bytes_before, 0) < ${ROUND_BYTES_MAX} order by sized.position`;

const sweepOf = (table: string, keepMs: number): string =>
  `delete from ${table} where position = any(array(
    select position from ${table} where sent_at < now() - interval '1ms' * ${keepMs}
    limit ${SWEPT_ROWS_MAX} for update skip locked))`;

function marksOf(table: string, { failed, sent }: Round, removed: Set<string>): string[] {
  const positionsOf = (positions: Iterable<string>): string =>
    `'{${[...positions].join()}}'::bigint[]`;
  const errors = textArray(failed.values().map((it) => it.replaceAll("\0", "")));
  const ofSent = `update ${table} set sent_at = clock_timestamp(), attempts = 0, retry_at = null,
    error = case when position = any(${positionsOf(removed)}) then ${NEVER_STARTED} end
    where position = any(${positionsOf(sent)})`;
  const ofFailed = `update ${table} box
    set error = failed.error, attempts = attempts + 1, retry_at = clock_timestamp() + interval '1s' * 2 ^ least(attempts % ${RESENT_ATTEMPTS}, 4)
    from unnest(${positionsOf(failed.keys())}, ${errors}) failed (position, error) where box.position = failed.position`;
  return failed.size > 0 ? [ofSent, ofFailed] : [ofSent];
}

class Relay {
  readonly #client: Millrace;
  readonly #pool: PgPool;
  readonly #sender: RowSender;
  readonly #runtime: ClientRuntime;
  readonly #isWarningDue: IsDue;
  #sweepAtMs = Number.NEGATIVE_INFINITY;
  /** After a round with failures, the other rows come first for as long. Failed rows could otherwise fill every round. */
  #othersFirstUntilMs = Number.NEGATIVE_INFINITY;
  /** It doubles after a timeout, because the search may have to pass millions of rows that are held back. */
  #statementMs = STATEMENT_MS;

  constructor(client: Millrace, pool: PgPool, sender: RowSender) {
    this.#client = client;
    this.#pool = pool;
    this.#sender = sender;
    this.#runtime = Client.clusterOf(client).runtime;
    this.#isWarningDue = atMostEvery(this.#runtime.clock, WARNING_INTERVAL_MS);
  }

  /** Resolves to the pause before the next step. */
  async step(pollMs: number, keepMs: number, signal: AbortSignalLike | undefined): Promise<number> {
    const { clock } = this.#runtime;
    try {
      const limits = { signal, statementMs: this.#statementMs };
      await using connection = await Connection.open(this.#pool, limits);
      return await withTable(this.#pool, connection, "millrace_outbox", async (table) => {
        await this.#sweep(connection, sweepOf(table, keepMs));
        const startMs = clock.monotonicMs();
        const time = await this.#choose(connection, table);
        const searchMs = clock.monotonicMs() - startMs;
        const restMs = Math.min(REST_FACTOR * searchMs, AFTER_ERROR_MS);
        if (searchMs < STATEMENT_MS / 2) {
          this.#statementMs = STATEMENT_MS;
        }
        return time && (await this.#round(connection, table, time)) ? 0 : Math.max(pollMs, restMs);
      });
    } catch (error) {
      if (isMillraceError(error) && error.code === "INVALID_CONFIG") {
        throw error;
      }
      if (isStatementTimeout(error)) {
        this.#statementMs = Math.min(2 * this.#statementMs, STATEMENT_MS_MAX);
      }
      if (signal?.aborted !== true) {
        this.#warn("the outbox's relay cannot use its database, and tries again", error);
      }
      return AFTER_ERROR_MS;
    }
  }

  /** Resolves to undefined if no row is due. */
  async #choose(connection: Connection, table: string): Promise<string | undefined> {
    const areOthersFirst = this.#runtime.clock.monotonicMs() < this.#othersFirstUntilMs;
    for (const time of areOthersFirst ? [WITHOUT_FAILED, ALL_DUE] : [ALL_DUE]) {
      const first = `select position ${dueAt(table, time)} order by position limit 1`;
      if ((await connection.transact(first)).rowCount !== 0) {
        return time;
      }
    }
    return undefined;
  }

  /** Resolves to false if another relay has the lock, or no row is due. */
  async #round(connection: Connection, table: string, time: string): Promise<boolean> {
    const { clock } = this.#runtime;
    const startMs = clock.monotonicMs();
    const flushed = await connection.transact(flushOf(table, time), `select ${DURABLY}`);
    const [{ positions }] = flushed.rows;
    if (positions === null) {
      return false;
    }
    const [lock, due, removed] = (
      await connection.run(
        ...connection.begin,
        // A frozen relay must not keep the lock.
        "set local idle_in_transaction_session_timeout = '2min'",
        // A pooler may have given this transaction to another server.
        `${touch(table)} where false`,
        `select 1 where pg_try_advisory_xact_lock(${relayLockOf(table)})`,
        roundOf(table, time, positions),
        removedAmong(table, positions),
      )
    ).slice(-3);
    if (lock?.rowCount !== 1 || !due?.rowCount) {
      return false;
    }
    const round = new Round({
      client: this.#client,
      sender: this.#sender,
      unsentJobs: async (rows) => (await connection.run(unsentJobsOf(table, rows)))[0]?.rows ?? [],
      warn: (...report) => this.#warn(...report),
    });
    const cancelled = new Set<string>(removed?.rows.map(({ position }) => position));
    await round.play(due.rows, cancelled);
    await connection.commit(...marksOf(table, round, cancelled), `select ${DURABLY}`);
    if (time === ALL_DUE && round.failed.size > 0) {
      this.#othersFirstUntilMs = 2 * clock.monotonicMs() - startMs;
    }
    return true;
  }

  /** A failed deletion must not stop the sends. */
  async #sweep(connection: Connection, statement: string): Promise<void> {
    const nowMs = this.#runtime.clock.monotonicMs();
    if (nowMs >= this.#sweepAtMs) {
      this.#sweepAtMs = nowMs + SWEEP_INTERVAL_MS;
      try {
        if ((await sweep(connection, statement)) === SWEPT_ROWS_MAX) {
          this.#sweepAtMs = nowMs;
        }
      } catch (error) {
        if (!(await connection.rollBack())) {
          throw error;
        }
        this.#warn("the outbox's relay cannot delete old rows", error);
      }
    }
  }

  #warn(message: string, error: unknown, fields: object = {}): void {
    if (!this.#client.isClosed && this.#isWarningDue(message)) {
      this.#runtime.logger.warn({ ...fields, error: reasonOf(error) }, message);
    }
  }
}

export async function relay(client: Millrace, pool: PgPool, options: RelayOptions): Promise<void> {
  const { keepMs, pollMs, signal } = readOptions(options, relayOptions, {}, refuseUnknown);
  const { clock } = Client.clusterOf(client).runtime;
  await using sender = new RowSender(client);
  const running = new Relay(client, pool, sender);
  while (signal?.aborted !== true && !client.isClosed && !pool.ending) {
    const pauseMs = await running.step(pollMs, keepMs, signal);
    if (pauseMs > 0) {
      let timer: { cancel(): void } | undefined;
      const pause = new Promise<void>((resolve) => {
        timer = clock.setTimer(pauseMs, resolve);
      });
      await underSignal(pause, signal).catch(() => timer?.cancel());
    }
  }
}
