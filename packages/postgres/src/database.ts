// Transactions and parameters on `pg`. No statement has a name and no lock outlasts its transaction, so
// all of it works behind a pooler in transaction mode.

import {
  duration,
  integerFrom,
  type Rule,
  refusal,
  rule,
  withDefault,
} from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { PgClient, PgPool, PgResult } from "./pg-types.js";

/** An open transaction: a client of `pg`, or a function that runs a statement with `$1` to `$6` in it. */
export type OutboxTransaction =
  | { query(text: string, values: (string | null)[]): PromiseLike<unknown> }
  | ((text: string, values: (string | null)[]) => PromiseLike<unknown>);

/** Old rows are deleted in batches of this size, once a minute unless more are left. */
export const SWEPT_ROWS_MAX = 1_000;
export const SWEEP_INTERVAL_MS = 60_000;

const UNDEFINED_TABLE = "42P01";

const isPool = (value: unknown): boolean => "totalCount" in Object(value);

export const aPool: Rule<PgPool> = rule("a Pool of pg", isPool);

export const keepTime = (defaultMs: number): Rule<number, number> =>
  withDefault(duration(integerFrom(1_000, 100 * 365 * 86_400_000)), defaultMs);

/** An ignored option might be a misspelt time or id. */
export function refuseUnknown(message: string): never {
  throw refusal(message);
}

export const aTransaction: Rule<OutboxTransaction> = (value, name) => {
  if (isPool(value)) {
    throw refusal(
      `${name}: a pool would commit the row by itself; pass the client that has begun the transaction`,
    );
  }
  if (Object(value).getTransactionStatus?.() === "I") {
    throw refusal(
      `${name}: the client has no open transaction, so the row would commit by itself; await its "begin" first`,
    );
  }
  return rule<OutboxTransaction>(
    "a client of pg, or a function (text, values) that runs a statement in the transaction",
    (tx) => typeof tx === "function" || typeof Object(tx).query === "function",
  )(value, name);
};

export const base64Of = (content: string | Uint8Array | null): string | null =>
  content === null ? null : Buffer.from(content).toString("base64");

export const bytesOf = (base64: string | null): Uint8Array | null =>
  base64 === null ? null : Buffer.from(base64, "base64");

/** Replaces PostgreSQL's error for a missing table of this package. */
export function throwExplained(error: unknown): never {
  const { code, message } = Object(error);
  throw code === UNDEFINED_TABLE && String(message).includes("millrace_")
    ? new MillraceError(
        "INVALID_CONFIG",
        `${message}; run schemaSql of millrace/postgres in a migration`,
        { cause: error },
      )
    : error;
}

/** Runs statements without parameters in one round trip. */
export const resultsOf = async (tx: PgClient, statements: readonly string[]): Promise<PgResult[]> =>
  [await tx.query(statements.join(";\n")).catch(throwExplained)].flat();

/**
 * Calls `work` with a connection. A transaction that `work` has not committed is rolled back.
 * `end` closes the connection and frees its place in the pool, also if `work` never returns.
 */
export async function withConnection<T, Tx extends PgClient>(
  pool: PgPool<Tx>,
  work: (
    tx: Tx,
    commit: (...before: string[]) => Promise<void>,
    end: () => Promise<void>,
  ) => Promise<T>,
): Promise<T> {
  const tx = await pool.connect();
  let isCommitted = false;
  // Without a listener, a broken connection would end the process. Its next statement fails too.
  const ignore = (): void => undefined;
  tx.on("error", ignore);
  let isReleased = false;
  const release = (isBroken: boolean): void => {
    if (!isReleased) {
      isReleased = true;
      tx.release(isBroken);
    }
  };
  const commit = async (...before: string[]): Promise<void> => {
    await resultsOf(tx, [...before, "commit"]);
    isCommitted = true;
  };
  try {
    return await work(tx, commit, () => tx.end().finally(() => release(true)));
  } finally {
    const isClean =
      isCommitted ||
      (await tx.query("rollback").then(
        () => true,
        () => false,
      ));
    release(!isClean);
    if (isClean) {
      tx.off("error", ignore);
    }
  }
}
