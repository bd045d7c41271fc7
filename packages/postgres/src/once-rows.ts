// The rows that one call of `once` claims in `millrace_once`.
//
// A record, or a job without steps, has one row with its identity. In a job with steps, each step has a row, and
// so has the handler outside its steps. The job's first call also stores the job's row, which keeps a worker that
// knows no other from repeating the write. Both have the same `done_at`. A job's row without such a twin was stored
// for the whole job, by any of its calls, so it counts for all of them.

import { bytesOf, resultsOf } from "./database.js";
import { HASH_BYTES, stepIdentityOf } from "./identity.js";
import type { PgClient } from "./pg-types.js";

export interface RowNames {
  /** Each of these stands in statements as a literal. */
  readonly name: string;
  readonly identity: string;
  readonly keepMs: number;
  /** Null outside the steps of a job with steps, and undefined for any other record. */
  readonly step: string | null | undefined;
}

/** The call is the first of its identity. */
export interface Claimed {
  readonly transactionId: string;
  /** Returns the statement that gives the new rows a result, which is in base64. */
  store(result: string): string;
}

/** An earlier call has done the work. */
export interface Found {
  /** The row is that of the whole job, although this call would have its own. */
  readonly isOfWholeJob: boolean;
  result(): Promise<Uint8Array | null>;
}

const literal = (hex: string): string => `decode('${hex}', 'hex')`;

/**
 * Begins a transaction, and claims the rows in the same round trip. A delivery that runs at the same time
 * waits here for the other's end.
 * @param last a further statement for that round trip
 */
export async function claimRows(
  tx: PgClient,
  { identity, keepMs, name, step }: RowNames,
  last: string,
): Promise<Claimed | Found> {
  const ofJob = literal(identity);
  const hashes = step === undefined ? [ofJob] : [ofJob, literal(stepIdentityOf(identity, step))];
  const inserts = hashes.map(
    (hash) =>
      `insert into millrace_once (name, hash) values ('${name}', ${hash}) on conflict do nothing returning xmin::text`,
  );
  // An expired row does not count, because a sweep may have deleted its twin.
  const withoutTwin = `select from millrace_once job where name = '${name}' and hash = ${ofJob}
    and done_at >= now() - interval '1ms' * ${keepMs} and not exists (select from millrace_once
      where name = '${name}' and done_at = job.done_at and hash <> job.hash and substring(hash for ${HASH_BYTES}) = job.hash)`;
  const [, ...results] = await resultsOf(tx, [
    "begin",
    ...inserts,
    ...(step === undefined ? [] : [withoutTwin]),
    last,
  ]);
  const transactionId = results[hashes.length - 1]?.rows[0]?.xmin;
  const isOfWholeJob =
    transactionId !== undefined && step !== undefined && results[hashes.length]?.rowCount === 1;
  if (transactionId !== undefined && !isOfWholeJob) {
    const claimed = hashes.filter((_, index) => results[index]?.rowCount === 1);
    return {
      transactionId,
      store: (result) =>
        `update millrace_once set result = decode('${result}', 'base64') where name = '${name}' and hash in (${claimed.join()})`,
    };
  }
  const read = `select encode(result, 'base64') from millrace_once where name = '${name}' and hash = ${isOfWholeJob ? ofJob : hashes.at(-1)}`;
  return {
    isOfWholeJob,
    result: async () => bytesOf((await tx.query(read)).rows[0]?.encode ?? null),
  };
}
