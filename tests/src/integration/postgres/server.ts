// One PostgreSQL server and one PgBouncer for a test file, with empty tables for each test.

import { type Outbox, schemaSql } from "@millrace/postgres";
import { silentLogger } from "@millrace/runtime";
import { createTestBroker } from "@millrace/testing";
import pg from "pg";
import { afterAll, beforeAll, onTestFinished } from "vitest";
import { type Postgres, startPgBouncer, startPostgres } from "../../harnesses/outbox/postgres.js";

export type Route = "PostgreSQL" | "PgBouncer";
export const routes: readonly Route[] = ["PostgreSQL", "PgBouncer"];

/** Call it in a suite. Returns a function that empties the database, and connects to it. */
export function useServer(
  settings: Readonly<Record<string, string>> = {},
): (route?: Route) => Promise<pg.Pool> {
  let postgres: Postgres | undefined;
  let bouncer: Awaited<ReturnType<typeof startPgBouncer>> | undefined;
  beforeAll(async () => {
    postgres = startPostgres({ settings: { fsync: "off", ...settings } });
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

/** Returns another pool on the route of the first. */
export function poolBeside(
  { options: { host, port } }: pg.Pool,
  more: pg.PoolConfig = {},
): pg.Pool {
  const pool = new pg.Pool({ host, port, ...more }).on("error", () => undefined);
  onTestFinished(() => pool.end());
  return pool;
}

/** Starts a broker with the topic `orders`, and a client whose warnings are collected. */
export async function openBroker() {
  const broker = await createTestBroker();
  onTestFinished(() => broker.close());
  await broker.createTopic("orders", { partitions: 1 });
  const warnings: string[] = [];
  const warn = (...parts: unknown[]): void => void warnings.push(JSON.stringify(parts));
  const client = broker.client({ logger: { ...silentLogger, warn, error: warn } });
  const values = async () => (await broker.records("orders")).map((record) => record.text());
  return { broker, client, values, warnings };
}

/** Runs a relay until the test ends, or the returned function is called. */
export function startRelay(box: Outbox): () => Promise<void> {
  const stop = new AbortController();
  const running = box.relay({ signal: stop.signal, pollMs: 5 });
  const end = (): Promise<void> => {
    stop.abort();
    return running;
  };
  onTestFinished(end);
  return end;
}

/** A record for a handler that the test calls itself. */
export const recordAt = (offset: number) => ({
  ...{ topic: "orders", partition: 0, offset, timestamp: 1 },
  ...{ key: null, value: null, headers: [] },
});
