import { optional, readArgument, readOptions, refusal, rule } from "@millrace/client-core";
import { reasonOf } from "@millrace/protocol";
import type { ConsumerRecord, Duration, RecordContext } from "millrace";
import {
  decodeValue,
  EncodedResult,
  encodeValue,
  noSteps,
  QueueRecord,
  resultSerdeOf,
  type Section,
} from "millrace/internal";
import {
  aPool,
  base64Of,
  bytesOf,
  keepTime,
  refuseUnknown,
  SWEEP_INTERVAL_MS,
  SWEPT_ROWS_MAX,
  withConnection,
} from "./database.js";
import { chosenIdentityOf, identityOf } from "./identity.js";
import { claimRows } from "./once-rows.js";
import type { PgClient, PgPool } from "./pg-types.js";

/** A record, a typed record or a job. */
export type Handled = Pick<ConsumerRecord, "headers" | "offset" | "partition" | "topic">;

/** The options of `once`. */
export interface OnceOptions<Item> {
  /** Returns the record's identity within its topic, for senders that repeat records themselves. */
  readonly id?: ((record: Item) => string) | undefined;
  /** How long a handled record is remembered. Default: 30 days. */
  readonly keepMs?: Duration | undefined;
}

const aFunction = rule<(record: Handled) => unknown>(
  "a function",
  (value) => typeof value === "function",
);
/** The name stands in statements as a literal, which saves each record a round trip. */
const aName = rule<string>(
  'a name of up to 200 letters, digits, ".", ":", "/", "_" and "-", such as "revenue"',
  (value) => typeof value === "string" && /^[\w.:/-]{1,200}$/.test(value),
);
const onceOptions = { id: optional(aFunction), keepMs: keepTime(30 * 86_400_000) };

const SWEEP = `delete from millrace_once where name = $1 and hash = any(array(
  select hash from millrace_once where name = $1 and done_at < now() - interval '1ms' * $2::float8
  limit ${SWEPT_ROWS_MAX} for update skip locked))`;

const CANCEL = "select pg_cancel_backend(pid) from pg_stat_activity where backend_xid::text = $1";

const ENDED =
  "the handler has ended the transaction of once; return to commit it, or throw to roll it back";
/**
 * A commit evaluates this cursor, whose cast fails. A handler's own commit therefore stores nothing. Otherwise it
 * would store the identity with half of the writes, and the retry would skip the rest.
 */
const GUARD = `declare millrace_once cursor with hold for select concat('${ENDED}')::int`;
/** The codes with which PostgreSQL refuses to close that cursor. */
const COMMIT_FAILURES: Readonly<Record<string, string>> = {
  "34000": ENDED,
  "25P02":
    "PostgreSQL has rolled the transaction back, because a statement in it failed; let that error reach the handler's caller, or use a savepoint",
};

const WHOLE_JOB =
  "once has skipped a write, because the job has a row from a worker of an earlier release or without steps; if the job calls once in several places, check that each has written";
const SECOND_CALL =
  "once has skipped a second call within one step, or a second one outside the steps; give each write its own step";

const recordOf = (item: Handled): ConsumerRecord =>
  ("untyped" in item ? item.untyped : item) as ConsumerRecord;

function hashOf(item: Handled, id: ((record: Handled) => unknown) | undefined): string {
  if (typeof item?.offset !== "number") {
    throw refusal(
      "once: its handler takes one record or job; pass it to run or work, and not to runBatches",
    );
  }
  if (id === undefined) {
    return identityOf(recordOf(item));
  }
  const chosen = id(item);
  if (typeof chosen !== "string" || chosen === "") {
    throw refusal(
      `id: expected a text that is not empty, got ${chosen === "" ? "an empty one" : typeof chosen}`,
    );
  }
  return chosenIdentityOf(item.topic, chosen);
}

interface ResultCodec {
  encode(value: unknown): string | Uint8Array | null;
  decode(bytes: Uint8Array | null): unknown;
  /** Returns what the run gets that has stored the value. */
  first(value: unknown, encoded: string | null): unknown;
}

/** In a queue with steps, the handler's value is that of a step. */
function codecOf(item: Handled): ResultCodec | undefined {
  if ("step" in item && item.step !== noSteps.step) {
    return {
      encode: (value) => encodeValue(value, "the handler's value"),
      decode: decodeValue,
      first: (_, encoded) => decodeValue(bytesOf(encoded)),
    };
  }
  const serde = resultSerdeOf(item);
  return (
    serde && {
      encode: (value) => serde.serialize(value),
      decode: (bytes) => new EncodedResult(bytes),
      first: (value) => value,
    }
  );
}

/** Calls `use` with a section of the job's handler, or without one for a record that is no job. */
async function inSection<T>(
  item: Handled,
  identity: string,
  use: (section: Section | undefined) => Promise<T>,
): Promise<T> {
  const record = recordOf(item);
  if (!(record instanceof QueueRecord)) {
    return await use(undefined);
  }
  const { sections } = QueueRecord.jobOf(record);
  const parent = sections.callerOf(identity);
  const scope = parent?.scope;
  const result = await sections.open({ kind: "transaction", parent, scope }, use);
  if (parent?.identities.has(identity) === true) {
    scope?.warn(SECOND_CALL);
  }
  parent?.identities.add(identity);
  return result;
}

/** Calls `work`. An abort meanwhile closes the connection and cancels its statement, which may wait for ever. */
async function untilAborted<T>(
  signal: RecordContext["signal"] | undefined,
  end: () => Promise<unknown>,
  work: () => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  // The transaction cannot commit any more, so a failed cancellation only delays its end.
  const onAbort = (): void => void end().catch(() => undefined);
  signal?.addEventListener("abort", onAbort);
  try {
    return await work();
  } finally {
    signal?.removeEventListener("abort", onAbort);
    // A handler whose signal has aborted may have returned after half of its work.
    signal?.throwIfAborted();
  }
}

/** Replaces the error of the guard's cast. */
function throwOfHandler(error: unknown): never {
  const { code, message } = Object(error);
  throw code === "22P02" && String(message).includes(ENDED)
    ? new Error(ENDED, { cause: error })
    : error;
}

function throwAtCommit(error: unknown): never {
  const reason = COMMIT_FAILURES[Object(error).code];
  throw reason === undefined ? error : new Error(reason, { cause: error });
}

/** Returns a function that deletes old identities when that is due. It never rejects. */
function sweeper(pool: PgPool, name: string, keepMs: number): () => Promise<void> {
  let dueAtMs = Number.NEGATIVE_INFINITY;
  return async () => {
    if (performance.now() < dueAtMs) {
      return;
    }
    dueAtMs = performance.now() + SWEEP_INTERVAL_MS;
    try {
      if ((await pool.query(SWEEP, [name, keepMs])).rowCount === SWEPT_ROWS_MAX) {
        dueAtMs = Number.NEGATIVE_INFINITY;
      }
    } catch (error) {
      process.emitWarning(`once cannot delete the old rows of ${name}: ${reasonOf(error)}`);
    }
  };
}

/**
 * Returns a handler for `consumer.run` or `queue.work` whose writes through `tx` happen once for each record,
 * also after a crash, a replay or a restore. It commits when `handler` returns, and rolls back when that throws.
 * A repeated record is skipped, and a repeated job gets its first result. In a job with steps, each step that calls it writes once, and so does a call outside the steps.
 * @param name separates handlers that get the same records; the group's name serves
 * @example
 * ```ts
 * await consumer.run(once(pool, "revenue", (record, tx) => tx.query("update totals set orders = orders + 1")));
 * ```
 */
export function once<Item extends Handled, Result, Tx extends PgClient>(
  pool: PgPool<Tx>,
  name: string,
  handler: (record: Item, tx: Tx, context: RecordContext) => Result | PromiseLike<Result>,
  options: OnceOptions<Item> = {},
): (record: Item, context: RecordContext) => Promise<Result> {
  readArgument(pool, "pool", aPool);
  readArgument(name, "name", aName);
  readArgument(handler, "handler", aFunction);
  const { id, keepMs } = readOptions(options, onceOptions, {}, refuseUnknown);
  const sweep = sweeper(pool, name, keepMs);
  const transact = (
    item: Item,
    context: RecordContext,
    identity: string,
    section: Section | undefined,
  ): Promise<unknown> =>
    withConnection(pool, async (tx, commit, end): Promise<unknown> => {
      const codec = codecOf(item);
      let transactionId: string | undefined;
      const inTime = <T>(work: () => Promise<T>): Promise<T> =>
        untilAborted(
          context?.signal,
          () => end().then(() => pool.query(CANCEL, [transactionId])),
          work,
        );
      const scope = section?.scope;
      const rows = await inTime(() =>
        claimRows(tx, { name, identity, keepMs, step: scope?.step }, GUARD),
      );
      if ("isOfWholeJob" in rows) {
        if (rows.isOfWholeJob) {
          scope?.warn(WHOLE_JOB);
        }
        return codec?.decode(await rows.result());
      }
      transactionId = rows.transactionId;
      const work = async (): Promise<Result> => await handler(item, tx, context);
      const value = await inTime(() => section?.run(work) ?? work()).catch(throwOfHandler);
      if (section?.isGivenUp === true) {
        return value;
      }
      const encoded = codec ? base64Of(codec.encode(value)) : null;
      await commit("close millrace_once", ...(encoded === null ? [] : [rows.store(encoded)])).catch(
        throwAtCommit,
      );
      return codec ? codec.first(value, encoded) : value;
    });
  return async (item, context) => {
    const identity = hashOf(item, id);
    const result = await inSection(item, `${name} ${identity}`, (section) =>
      transact(item, context, identity, section),
    );
    await sweep();
    return result as Result;
  };
}
