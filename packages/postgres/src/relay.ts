// Sends the outbox's rows. Each round is one transaction: it takes the relays' lock, selects unsent rows,
// sends them, and marks exactly those. There is no cursor, because commits overtake positions.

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
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import type { Duration, Millrace } from "millrace";
import { Client } from "millrace/internal";
import {
  keepTime,
  refuseUnknown,
  resultsOf,
  SWEEP_INTERVAL_MS,
  SWEPT_ROWS_MAX,
  throwExplained,
  withConnection,
} from "./database.js";
import { COLUMNS, outgoingOf, type Row } from "./outbox-row.js";
import type { PgClient, PgPool } from "./pg-types.js";
import { type Outcome, RowSender } from "./row-sender.js";
import { RELAY_LOCK } from "./schema.js";

/** The options of `relay`. */
export interface RelayOptions {
  /** Ends the relay after its current round. */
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
const AFTER_ERROR_MS = 1_000;
const WARNING_INTERVAL_MS = 60_000;
/** The search passes all rows that are held back. It rests this many times as long as it has taken. */
const REST_FACTOR = 4;

interface Choice {
  readonly first: string;
  readonly round: string;
}

/** A failed row holds back itself and the later rows of its key, unless its backoff has ended by this time. */
function dueAt(time: string): Choice {
  const due = `from millrace_outbox box where sent_at is null and (retry_at is null or retry_at <= ${time}) and not exists (
    select from millrace_outbox failed
    where failed.retry_at > ${time} and failed.topic = box.topic and failed.key = box.key and failed.position < box.position
  ) order by position`;
  return {
    first: `select position ${due} limit 1`,
    round: `select ${COLUMNS} from (
      select *, sum(coalesce(octet_length(value), 0)) over (order by position rows between unbounded preceding and 1 preceding) as bytes_before
      from (select * ${due} limit ${ROUND_ROWS_MAX}) due
    ) sized where coalesce(bytes_before, 0) < ${ROUND_BYTES_MAX} order by sized.position`,
  };
}

const ALL_DUE = dueAt("now()");
const WITHOUT_FAILED = dueAt("'-infinity'");

const BEGIN = [
  "begin isolation level read committed",
  // A frozen relay must not keep the lock.
  "set local idle_in_transaction_session_timeout = '2min'",
  `select 1 where pg_try_advisory_xact_lock(${RELAY_LOCK})`,
];

const MARK_SENT = `update millrace_outbox set sent_at = clock_timestamp(), error = null, attempts = 0, retry_at = null
where position = any($1::bigint[])`;

const MARK_FAILED = `update millrace_outbox box
set error = failed.error, attempts = attempts + 1, retry_at = clock_timestamp() + interval '1s' * 2 ^ least(attempts, 4)
from unnest($1::bigint[], $2::text[]) failed (position, error) where box.position = failed.position`;

const SWEEP = `delete from millrace_outbox where position = any(array(
  select position from millrace_outbox where sent_at < now() - interval '1ms' * $1::float8
  limit ${SWEPT_ROWS_MAX} for update skip locked))`;

async function mark(tx: PgClient, { failed, sent }: Outcome): Promise<void> {
  if (sent.length > 0) {
    await tx.query(MARK_SENT, [sent.map(({ position }) => position)]);
  }
  if (failed.size > 0) {
    const errors = Array.from(failed.values(), (error) => reasonOf(error).replaceAll("\0", ""));
    await tx.query(MARK_FAILED, [Array.from(failed.keys(), ({ position }) => position), errors]);
  }
}

class Relay {
  readonly #client: Millrace;
  readonly #pool: PgPool;
  readonly #sender: RowSender;
  readonly #runtime: ClientRuntime;
  readonly #warnedAtMs = new Map<string, number>();
  #sweepAtMs = Number.NEGATIVE_INFINITY;
  /** After a round with failures, the other rows come first for as long. Failed rows could otherwise fill every round. */
  #othersFirstUntilMs = Number.NEGATIVE_INFINITY;

  constructor(client: Millrace, pool: PgPool, sender: RowSender) {
    this.#client = client;
    this.#pool = pool;
    this.#sender = sender;
    this.#runtime = Client.clusterOf(client).runtime;
  }

  /** Resolves to the pause before the next step. */
  async step(pollMs: number, keepMs: number): Promise<number> {
    const { clock } = this.#runtime;
    try {
      await this.#sweep(keepMs);
      const startMs = clock.monotonicMs();
      const choice = await this.#choose();
      const restMs = Math.min(REST_FACTOR * (clock.monotonicMs() - startMs), AFTER_ERROR_MS);
      return choice && (await this.#round(choice)) ? 0 : Math.max(pollMs, restMs);
    } catch (error) {
      if (isMillraceError(error) && error.code === "INVALID_CONFIG") {
        throw error;
      }
      this.#warn("the outbox's relay cannot use its database, and tries again", error);
      return AFTER_ERROR_MS;
    }
  }

  /** Resolves to undefined if no row is due. */
  async #choose(): Promise<Choice | undefined> {
    const areOthersFirst = this.#runtime.clock.monotonicMs() < this.#othersFirstUntilMs;
    for (const choice of areOthersFirst ? [WITHOUT_FAILED, ALL_DUE] : [ALL_DUE]) {
      if ((await this.#pool.query(choice.first).catch(throwExplained)).rowCount !== 0) {
        return choice;
      }
    }
    return undefined;
  }

  /** Resolves to false if another relay has the lock, or no row is due. */
  #round(choice: Choice): Promise<boolean> {
    const { clock } = this.#runtime;
    const startMs = clock.monotonicMs();
    return withConnection(this.#pool, async (tx, commit) => {
      if ((await resultsOf(tx, BEGIN)).at(-1)?.rowCount === 0) {
        return false;
      }
      const { rows } = await tx.query(choice.round);
      const nowMs = clock.nowMs();
      const outcome = await this.#sender.send(rows.map((row: Row) => outgoingOf(row, nowMs)));
      if (this.#client.isClosed) {
        // The close has ended those sends, and the next relay need not wait for a backoff.
        outcome.failed.clear();
      }
      await mark(tx, outcome);
      await commit();
      if (choice === ALL_DUE && outcome.failed.size > 0) {
        this.#othersFirstUntilMs = 2 * clock.monotonicMs() - startMs;
      }
      for (const [{ position, record }, error] of outcome.failed) {
        const message = `the outbox's relay cannot send a row to ${record.topic}, and holds back the later rows of its key`;
        this.#warn(message, error, { position });
      }
      return rows.length > 0;
    });
  }

  /** A failed deletion must not stop the sends. */
  async #sweep(keepMs: number): Promise<void> {
    const nowMs = this.#runtime.clock.monotonicMs();
    if (nowMs >= this.#sweepAtMs) {
      const swept = await this.#pool.query(SWEEP, [keepMs]).catch((error: unknown) => {
        this.#warn("the outbox's relay cannot delete old rows", error);
      });
      this.#sweepAtMs = swept?.rowCount === SWEPT_ROWS_MAX ? nowMs : nowMs + SWEEP_INTERVAL_MS;
    }
  }

  #warn(message: string, error: unknown, fields: object = {}): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    const lastMs = this.#warnedAtMs.get(message) ?? Number.NEGATIVE_INFINITY;
    if (nowMs - lastMs >= WARNING_INTERVAL_MS && !this.#client.isClosed) {
      this.#warnedAtMs.set(message, nowMs);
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
    const pauseMs = await running.step(pollMs, keepMs);
    if (pauseMs > 0) {
      let timer: { cancel(): void } | undefined;
      const pause = new Promise<void>((resolve) => {
        timer = clock.setTimer(pauseMs, resolve);
      });
      await underSignal(pause, signal).catch(() => timer?.cancel());
    }
  }
}
