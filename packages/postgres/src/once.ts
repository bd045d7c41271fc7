import { onAbort, optional, readArgument, readOptions, refusal, rule } from "@millrace/client-core";
import { reasonOf } from "@millrace/protocol";
import type { ConsumerRecord, Duration, RecordContext } from "millrace";
import {
  decodeValue,
  EncodedResult,
  encodeValue,
  noSteps,
  QueueRecord,
  resultSerdeOf,
} from "millrace/internal";
import { Connection, isLockTimeout, isOutage, sweep } from "./connection.js";
import {
  aPool,
  base64Of,
  bytesOf,
  keepTime,
  refuseUnknown,
  SWEEP_INTERVAL_MS,
  SWEPT_ROWS_MAX,
} from "./database.js";
import { chosenIdentityOf, identityOf } from "./identity.js";
import { type Call, Outage, Outages } from "./once-outages.js";
import { type Claimed, claimRows, ENDED, type RowNames } from "./once-rows.js";
import type { PgClient, PgPool } from "./pg-types.js";
import { withTable } from "./tables.js";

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

const sweepOf = (table: string, name: string, keepMs: number): string =>
  `delete from ${table} where name = '${name}' and hash = any(array(
    select hash from ${table} where name = '${name}' and done_at < now() - interval '1ms' * ${keepMs}
    limit ${SWEPT_ROWS_MAX} for update skip locked))`;

/** The codes with which PostgreSQL refuses to close the cursor that guards the transaction. */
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

/** Calls `use` with the job and a section of its handler, or without both for a record that is no job. */
async function inSection<T>(
  item: Handled,
  identity: string,
  use: (place: Pick<Call, "job" | "section">) => Promise<T>,
): Promise<T> {
  const record = recordOf(item);
  if (!(record instanceof QueueRecord)) {
    return await use({ job: undefined, section: undefined });
  }
  const job = QueueRecord.jobOf(record);
  const { sections } = job;
  const parent = sections.callerOf(identity);
  const scope = parent?.scope;
  const result = await sections.open({ kind: "transaction", parent, scope }, (section) =>
    use({ job, section }),
  );
  if (parent?.identities.has(identity) === true) {
    scope?.warn(SECOND_CALL);
  }
  parent?.identities.add(identity);
  return result;
}

/** Ends the statement that a dropped connection has left in the server. Never call it once the commit is sent. */
async function cancel(pool: PgPool, transactionId: string): Promise<void> {
  try {
    await using connection = await Connection.open(pool);
    await connection.transact(
      `select pg_cancel_backend(pid) from pg_stat_activity where backend_xid::text = '${transactionId}'`,
    );
  } catch {
    // The transaction cannot commit any more, so a failed cancellation only delays its end.
  }
}

/**
 * Calls the handler. An abort meanwhile closes the connection and cancels its statement, which may wait for ever.
 * @throws Outage if the connection is lost
 */
async function callHandler<T>(
  pool: PgPool,
  connection: Connection,
  { transactionId }: Claimed,
  call: Call,
  handler: () => Promise<T>,
): Promise<T> {
  const { section, signal } = call;
  const end = (): void => {
    connection.drop();
    void cancel(pool, transactionId);
  };
  const stopListening = onAbort(signal, end);
  try {
    signal?.throwIfAborted();
    const value = await Outages.of(pool).watch(call, () => section?.run(handler) ?? handler());
    // A handler whose signal has aborted may have returned after half of its work.
    signal?.throwIfAborted();
    return value;
  } catch (error) {
    signal?.throwIfAborted();
    if (await connection.rollBack()) {
      throwOfHandler(error);
    }
    signal?.throwIfAborted();
    end();
    throw new Outage("handler", error);
  } finally {
    stopListening();
  }
}

/** Claims the rows, or reads the result of the call that has them. @throws Outage */
async function begin(
  pool: PgPool,
  connection: Connection,
  names: RowNames,
  { section, signal }: Call,
): Promise<Claimed | { readonly stored: Uint8Array | null }> {
  const outages = Outages.of(pool);
  try {
    await outages.checkCommits(connection);
    const rows = await withTable(pool, connection, "millrace_once", (table) =>
      claimRows(connection, table, names),
    );
    signal?.throwIfAborted();
    if (!("isOfWholeJob" in rows)) {
      return rows;
    }
    if (rows.isOfWholeJob) {
      section?.scope?.warn(WHOLE_JOB);
    }
    const stored = await rows.result().catch((error: unknown) => {
      if (!isLockTimeout(error)) {
        outages.noteLostCommit();
      }
      throw error;
    });
    return { stored };
  } catch (error) {
    throw isOutage(error) || signal?.aborted === true ? new Outage("begin", error) : error;
  }
}

/** Replaces the error of the guard's cast. */
function throwOfHandler(error: unknown): never {
  // A library may wrap the error.
  const { code, message } = Object(Object(error).cause ?? error);
  throw code === "22P02" && String(message).includes(ENDED)
    ? new Error(ENDED, { cause: error })
    : error;
}

function throwAtCommit(error: unknown): never {
  const reason = COMMIT_FAILURES[Object(error).code];
  throw reason === undefined ? error : new Error(reason, { cause: error });
}

/** Returns a function that deletes old identities when that is due. It never rejects. */
function sweeper(
  pool: PgPool,
  name: string,
  keepMs: number,
): (signal: Call["signal"]) => Promise<void> {
  let dueAtMs = Number.NEGATIVE_INFINITY;
  return async (signal) => {
    if (performance.now() < dueAtMs) {
      return;
    }
    dueAtMs = performance.now() + SWEEP_INTERVAL_MS;
    try {
      await using connection = await Connection.open(pool, { signal });
      const count = await withTable(pool, connection, "millrace_once", (table) =>
        sweep(connection, sweepOf(table, name, keepMs)),
      );
      if (count === SWEPT_ROWS_MAX) {
        dueAtMs = Number.NEGATIVE_INFINITY;
      }
    } catch (error) {
      if (signal?.aborted !== true) {
        process.emitWarning(`once cannot delete the old rows of ${name}: ${reasonOf(error)}`);
      }
    }
  };
}

/**
 * Returns a handler for `consumer.run` or `queue.work` whose writes through `tx` happen once for each record,
 * also after a crash, a replay or a restore. It commits when `handler` returns, and rolls back when that throws.
 * A repeated record is skipped, and a repeated job gets its first result. In a job with steps, each step that calls it writes once, and so does a call outside the steps.
 * While the database is unreachable, a job is postponed and a consumer's record waits. Neither uses an attempt.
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
  const sweepIfDue = sweeper(pool, name, keepMs);
  const outages = Outages.of(pool);
  const transact = async (
    item: Item,
    context: RecordContext,
    identity: string,
    call: Call,
  ): Promise<unknown> => {
    const { section, signal } = call;
    const codec = codecOf(item);
    await using connection = await Connection.open(pool, { signal }).catch((error: unknown) => {
      throw new Outage("begin", error);
    });
    const names = { name, identity, keepMs, step: section?.scope?.step, job: call.job };
    const rows = await begin(pool, connection, names, call);
    if ("stored" in rows) {
      return codec?.decode(rows.stored);
    }
    const work = async (): Promise<Result> => await handler(item, connection.tx, context);
    const value = await callHandler(pool, connection, rows, call, work);
    if (section?.isGivenUp === true) {
      return value;
    }
    const encoded = codec ? base64Of(codec.encode(value)) : null;
    await rows.commit(encoded).catch(async (error: unknown) => {
      if (await connection.rollBack()) {
        throwAtCommit(error);
      }
      // The next call finds the rows if the commit has succeeded.
      outages.noteLostCommit();
      throw new Outage("handler", error);
    });
    return codec ? codec.first(value, encoded) : value;
  };
  return async (item, context) => {
    const identity = hashOf(item, id);
    const [key, signal] = [`${name} ${identity}`, context?.signal];
    const result = await inSection(item, key, (place) => {
      const call = { ...place, context, key, signal };
      return outages.outlast(call, () => transact(item, context, identity, call));
    });
    await sweepIfDue(signal);
    return result as Result;
  };
}
