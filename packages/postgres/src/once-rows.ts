// The rows that one call of `once` claims in `millrace_once`.
//
// A record, or a job without steps, has one row with its identity. In a job with steps, each step has a row, and
// so has the handler outside its steps. The job's first call also stores the job's row, which keeps a worker that
// knows no other from repeating the write. Both have the same `done_at`. A job's row without such a twin was stored
// for the whole job, by any of its calls, so it counts for all of them.

import { type Connection, DURABLY } from "./connection.js";
import { bytesOf, quoted } from "./database.js";
import { HASH_BYTES, stepIdentityOf } from "./identity.js";
import type { PgClient } from "./pg-types.js";

export interface RowNames {
  /** Each of these stands in statements as a literal. */
  readonly name: string;
  readonly identity: string;
  readonly keepMs: number;
  /** Null outside the steps of a job with steps, and undefined for any other record. */
  readonly step: string | null | undefined;
  /** The delivery of a job. */
  readonly job: object | undefined;
}

/** The call is the first of its identity. */
export interface Claimed {
  readonly transactionId: string;
  /** Commits durably, and gives the new rows a result, which is in base64. */
  commit(result: string | null): Promise<unknown>;
}

/** An earlier call has done the work. */
export interface Found {
  /** The row is that of the whole job, although this call would have its own. */
  readonly isOfWholeJob: boolean;
  /** Resolves when the row is durable. */
  result(): Promise<Uint8Array | null>;
}

const literal = (hex: string): string => `decode('${hex}', 'hex')`;

export const ENDED =
  "the handler has ended the transaction of once; return to commit it, or throw to roll it back";
/**
 * A commit evaluates this cursor, whose cast fails. A handler's own commit therefore stores nothing. Otherwise it
 * would store the identity with half of the writes, and the retry would skip the rest.
 */
const GUARD = `declare millrace_once cursor with hold for select concat('${ENDED}')::int`;

/** Each job of a frozen worker takes this long from a healthy one, whenever it comes. */
const LOCK_MS = 250;
/** Saving and restoring `lock_timeout` in each transaction would cost the server a third more. */
const lockTimeouts = new WeakMap<PgClient, { readonly value: string; readonly untilMs: number }>();
const LOCK_TIMEOUT_KNOWN_MS = 10_000;

/** The names and identities for which a delivery knows that the job's row counts for no other call. */
const shared = new WeakMap<object, Set<string>>();

/** Resolves to the connection's own setting, which the handler gets. */
async function lockTimeoutOf(connection: Connection): Promise<string> {
  let known = lockTimeouts.get(connection.tx);
  if (known === undefined || known.untilMs < performance.now()) {
    const { rows } = await connection.transact("show lock_timeout");
    known = { value: rows[0].lock_timeout, untilMs: performance.now() + LOCK_TIMEOUT_KNOWN_MS };
    lockTimeouts.set(connection.tx, known);
  }
  return known.value;
}

/**
 * Begins a transaction, and claims the rows in the same round trip. A delivery that runs at the same time
 * waits here for the other's end, or fails after `LOCK_MS`.
 * @param readsJobRow only a call that follows an unknown row of its job needs that
 */
export async function claimRows(
  connection: Connection,
  table: string,
  names: RowNames,
  readsJobRow = false,
): Promise<Claimed | Found> {
  const { identity, job, keepMs, name, step } = names;
  const ofJob = literal(identity);
  const hashes = step === undefined ? [ofJob] : [ofJob, literal(stepIdentityOf(identity, step))];
  // The handler runs only if the last row is new.
  const returning = ` returning xmin::text, current_setting('role') as role, set_config('lock_timeout', ${quoted(await lockTimeoutOf(connection))}, true)`;
  const inserts = hashes.map(
    (hash) =>
      `insert into ${table} (name, hash) values ('${name}', ${hash}) on conflict do nothing${hash === hashes.at(-1) ? returning : ""}`,
  );
  // An expired row does not count, because a sweep may have deleted its twin.
  const jobRow = `select (done_at >= now() - interval '1ms' * ${keepMs} and not exists (select from ${table}
      where name = '${name}' and done_at = job.done_at and hash <> job.hash and substring(hash for ${HASH_BYTES}) = job.hash))::text as alone
    from ${table} job where name = '${name}' and hash = ${ofJob}`;
  const lockBriefly = `set local lock_timeout = ${LOCK_MS}`;
  const own = [...connection.begin, lockBriefly];
  // Within a serializable transaction, this read would conflict with the claims of other jobs.
  const look = readsJobRow ? [...own, jobRow, "commit"] : [];
  const all = await connection.run(...look, "begin", lockBriefly, ...inserts, GUARD);
  const results = all.slice(look.length + 2);
  const { role, xmin: transactionId } = results[hashes.length - 1]?.rows[0] ?? {};
  const followsJobRow = transactionId !== undefined && results[0]?.rowCount === 0;
  const isInDoubt = followsJobRow && !(job && shared.get(job)?.has(`${name} ${identity}`));
  const alone = isInDoubt ? (readsJobRow ? all[own.length]?.rows[0]?.alone : undefined) : "false";
  if (alone === undefined) {
    await connection.run("rollback");
    return await claimRows(connection, table, names, true);
  }
  const isOfWholeJob = alone === "true";
  if (transactionId !== undefined && !isOfWholeJob) {
    const claimed = hashes.filter((_, index) => results[index]?.rowCount === 1);
    // For a list of hashes the planner may read other jobs' rows, which fails serializable transactions.
    const store = (result: string): string[] => [
      // The end of this setting may also reset a role, so a pool with its own role goes without it.
      ...(role === "none" ? ["set local session authorization default"] : []),
      `set role ${quoted(role)}`,
      ...claimed.map(
        (hash) =>
          `update ${table} set result = decode('${result}', 'base64') where name = '${name}' and hash = ${hash} returning ${DURABLY}`,
      ),
    ];
    return {
      transactionId,
      async commit(result) {
        await connection.commit(
          "close millrace_once",
          // The handler's deferred triggers run under its own settings.
          "set constraints all immediate",
          // The handler may have left out `local`, and the connection's next call needs its role too.
          ...(result === null
            ? [`select set_config('role', ${quoted(role)}, false), ${DURABLY}`]
            : store(result)),
        );
        if (job !== undefined && step !== undefined) {
          shared.set(job, (shared.get(job) ?? new Set<string>()).add(`${name} ${identity}`));
        }
      },
    };
  }
  // A visible row need not be durable. Its lock is a write, so the commit flushes the log beyond the row.
  const read = `select encode(result, 'base64') from ${table} where name = '${name}' and hash = ${isOfWholeJob ? ofJob : hashes.at(-1)} for update`;
  return {
    isOfWholeJob,
    async result() {
      const before = ["rollback", ...own];
      const found = await connection.commit(...before, read, `select ${DURABLY}`);
      return bytesOf(found[before.length]?.rows[0]?.encode ?? null);
    },
  };
}
