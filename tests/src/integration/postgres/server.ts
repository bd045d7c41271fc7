// One PostgreSQL server and one PgBouncer for a test file, with empty tables for each test.

import { schemaSql } from "@millrace/postgres";
import pg from "pg";
import { afterAll, beforeAll, onTestFinished } from "vitest";
import { type Postgres, startPgBouncer, startPostgres } from "../../harnesses/outbox/postgres.js";

export type Route = "PostgreSQL" | "PgBouncer";
export const routes: readonly Route[] = ["PostgreSQL", "PgBouncer"];

/** Call it in a suite. Returns a function that empties the database, and connects to it. */
export function useServer(): (route?: Route) => Promise<pg.Pool> {
  let postgres: Postgres | undefined;
  let bouncer: Awaited<ReturnType<typeof startPgBouncer>> | undefined;
  beforeAll(async () => {
    postgres = startPostgres({ settings: { fsync: "off" } });
    bouncer = await startPgBouncer(postgres);
  });
  afterAll(async () => {
    await bouncer?.[Symbol.asyncDispose]();
    postgres?.[Symbol.dispose]();
  });
  return async (route = "PostgreSQL") => {
    const pool = new pg.Pool({
      host: postgres?.host,
      port: route === "PgBouncer" ? bouncer?.port : 5432,
    });
    pool.on("error", () => undefined);
    onTestFinished(() => pool.end());
    await pool.query(
      `drop schema public cascade; create schema public; ${schemaSql} create table applied (text text)`,
    );
    return pool;
  };
}

export const apply = (tx: pg.PoolClient, text: string | null): Promise<unknown> =>
  tx.query("insert into applied values ($1)", [text]);

export const appliedIn = async (pool: pg.Pool): Promise<string[]> =>
  (await pool.query("select text from applied")).rows.map(({ text }) => text).sort();

export async function transaction<T>(
  pool: pg.Pool,
  work: (tx: pg.PoolClient) => Promise<T>,
  end = "commit",
): Promise<T> {
  const tx = await pool.connect();
  try {
    await tx.query("begin");
    return await work(tx);
  } finally {
    await tx.query(end);
    tx.release();
  }
}
