// The tables of a pool are those that its `search_path` finds. A user's transaction may have another path, so
// statements name a table's schema once a connection of the pool has told it.

import { isMillraceError, MillraceError } from "@millrace/protocol";
import type { Connection } from "./connection.js";
import { throwExplained } from "./database.js";
import { UNSENT_REMOVAL } from "./follow-rows.js";
import type { PgPool } from "./pg-types.js";

type Table = "millrace_once" | "millrace_outbox";

/** The qualified names; null for a table that was missing. */
const tables = new WeakMap<PgPool, Readonly<Record<Table, string | null>>>();

/** The database's only outbox, as an insert has seen it. That spares the next ones their check, which is slow. */
const onlyTables = new WeakMap<PgPool, { readonly name: string; readonly untilMs: number }>();
const ONLY_TABLE_MS = 60_000;

const nameOf = (table: Table): string =>
  `select relnamespace::regnamespace::text || '.${table}' as name from pg_class where oid = to_regclass('${table}')`;
const FIND = `select (${nameOf("millrace_once")}) as millrace_once, (${nameOf("millrace_outbox")}) as millrace_outbox`;

const AMBIGUOUS =
  "several schemas have a table millrace_outbox, and this transaction has set its search_path or its role, so the row might miss the relay; await box.ready() at the start of the program";

const IS_ONLY = "(select count(*) from pg_class where relname = 'millrace_outbox') = 1";
/** Without the pool's word, the transaction's table must be the only one, or be found with the settings of the login. */
const IS_CERTAIN = `${IS_ONLY}
  or (current_user = session_user and (select setting = reset_val from pg_settings where name = 'search_path'))`;

/** A table that is missing may have moved, so the next call searches again. */
function forgetIfMissing(pool: PgPool, error: unknown): void {
  if (isMillraceError(error) && error.code === "INVALID_CONFIG") {
    tables.delete(pool);
    onlyTables.delete(pool);
  }
}

/** Calls `work` with the table's name. @throws MillraceError `INVALID_CONFIG` if the table is missing */
export async function withTable<T>(
  pool: PgPool,
  connection: Connection,
  table: Table,
  work: (qualified: string) => Promise<T>,
): Promise<T> {
  try {
    if (!tables.get(pool)?.[table]) {
      tables.set(pool, (await connection.transact(FIND, `select '${table}'::regclass`)).rows[0]);
    }
    return await work(tables.get(pool)?.[table] ?? table);
  } catch (error) {
    forgetIfMissing(pool, error);
    throw error;
  }
}

/**
 * Returns the statement that adds a row. Each parameter occurs once and in order, so a library with other
 * placeholders can replace them. Not every library returns rows, so a doubt fails the cast of the id.
 */
export function insertOf(pool: PgPool, isRemoval: boolean): string {
  const only = onlyTables.get(pool);
  const table =
    tables.get(pool)?.millrace_outbox ??
    (only && only.untilMs > performance.now() ? only.name : undefined);
  const id = table ? "$1::text" : `case when ${IS_CERTAIN} then $1::text else '${AMBIGUOUS}' end`;
  const [column, retryAt] = isRemoval ? [", retry_at", `, ${UNSENT_REMOVAL}`] : ["", ""];
  return `insert into ${table ?? "millrace_outbox"} (id, topic, key, value, headers, options${column})
values (${id}::uuid, $2::text, decode($3::text, 'base64'), decode($4::text, 'base64'), $5::text::json, $6::text::json${retryAt})${table ? "" : ` returning (${nameOf("millrace_outbox")} and ${IS_ONLY})`}`;
}

/** Takes what a library has returned for that statement. */
export function noteInsert(pool: PgPool, result: unknown): void {
  const name = Object(result).rows?.[0]?.name;
  if (typeof name === "string") {
    onlyTables.set(pool, { name, untilMs: performance.now() + ONLY_TABLE_MS });
  }
}

/** Explains an error of that statement. */
export function throwOfInsert(pool: PgPool, error: unknown): never {
  // A library may wrap the error, and quote the statement in its own.
  const { code, message } = Object(Object(error).cause ?? error);
  if (code === "22P02" && String(message).includes(AMBIGUOUS)) {
    throw new MillraceError("INVALID_CONFIG", AMBIGUOUS, { cause: error });
  }
  try {
    throwExplained(error, "; if this transaction has another, await box.ready() before it");
  } catch (explained) {
    forgetIfMissing(pool, explained);
    throw explained;
  }
}
