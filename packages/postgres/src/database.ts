// The arguments, values and errors that the outbox and `once` share.

import {
  duration,
  integerFrom,
  type Rule,
  refusal,
  rule,
  withDefault,
} from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { PgPool } from "./pg-types.js";

/** An open transaction: a client of `pg`, or a function that runs a statement with `$1` to `$6` in it. */
export type OutboxTransaction =
  | { query(text: string, values: (string | null)[]): PromiseLike<unknown> }
  | ((text: string, values: (string | null)[]) => PromiseLike<unknown>);

/** Old rows are deleted in batches of this size, once a minute unless more are left. */
export const SWEPT_ROWS_MAX = 1_000;
export const SWEEP_INTERVAL_MS = 60_000;
export const WARNING_INTERVAL_MS = 60_000;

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
  // Knex's transaction is a function, which would take the statement for a table's name.
  if (typeof value === "function" && "raw" in value) {
    throw refusal(
      `${name}: pass a transaction of Knex as (text, values) => tx.raw(text.replace(/\\$\\d/g, "?"), values)`,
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

/** Returns a text as a literal, which has the same meaning under any `standard_conforming_strings`. */
export const quoted = (text: string): string => `E'${text.replace(/['\\]/g, "$&$&")}'`;

/** Returns a literal with these texts. */
export const textArray = (texts: Iterable<string>): string =>
  `array[${Array.from(texts, quoted).join()}]::text[]`;

/** Replaces PostgreSQL's error for a missing table of this package. */
export function throwExplained(error: unknown, advice = ""): never {
  const { code, message } = Object(error);
  throw code === UNDEFINED_TABLE && String(message).includes("millrace_")
    ? new MillraceError(
        "INVALID_CONFIG",
        `${message}; run schemaSql of millrace/postgres in a migration, with the pool's search_path${advice}`,
        { cause: error },
      )
    : error;
}
