// The common parts of the comparisons of keys: their options, their servers, and a timed loop.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startPostgres } from "@millrace/tests/postgres";
import { Millrace } from "millrace";
import pg from "pg";
import { fetchNats } from "../fetch.js";
import type { RunningServer } from "../servers/server.js";
import { startServer } from "../servers/start.js";

export interface Setting {
  readonly rounds: number;
  readonly seconds: number;
  readonly millions: number;
  readonly readers: number;
  readonly hasPeers: boolean;
}

export const TOPIC = "events";
export const PARTITIONS = 12;
export const VALUE: string = "v".repeat(100);

export async function scratchServer(
  kind: "millrace" | "nats",
  flags: readonly string[] = [],
  brokers = 1,
): Promise<RunningServer> {
  if (kind === "nats") {
    fetchNats(console.error);
  }
  const directory = mkdtempSync(join(tmpdir(), "millrace-keys-"));
  process.once("exit", () => rmSync(directory, { recursive: true, force: true }));
  return await startServer({
    kind,
    durability: "strict",
    flags: ["--set", "connections.max=100000", ...flags],
    brokers,
    directory,
    logFile: join(directory, "server.log"),
  });
}

/** Starts a broker with an indexed topic. */
export async function indexedBroker(): Promise<RunningServer & { readonly client: Millrace }> {
  const server = await scratchServer("millrace");
  const client = new Millrace(server.address);
  const config = { "key.index": "true", "retention.ms": "-1" };
  await client.admin().createTopic(TOPIC, { partitions: PARTITIONS, config });
  return { ...server, client, stop: () => client.close().then(() => server.stop()) };
}

/** Starts PostgreSQL with a table of events. Its clients use a Unix socket, which is its quickest way. */
export async function eventTable(
  connections: number,
): Promise<{ pool: pg.Pool; stop(): Promise<void> }> {
  const server = startPostgres({ settings: { shared_buffers: "4GB", max_wal_size: "8GB" } });
  const pool = new pg.Pool({ max: connections, idleTimeoutMillis: 0 });
  await pool.query(
    "create table events (stream text, version int, data text, primary key (stream, version))",
  );
  return {
    pool,
    async stop() {
      // The server may end before the connections have closed.
      pool.on("error", () => {});
      await pool.end();
      server[Symbol.dispose]();
    },
  };
}

/** Resolves to the calls a second that these callers finish. */
export async function rateOf(
  callers: number,
  seconds: number,
  call: (caller: number) => Promise<unknown>,
): Promise<number> {
  const startMs = performance.now();
  let count = 0;
  const loop = async (_: unknown, caller: number): Promise<void> => {
    for (; performance.now() - startMs < seconds * 1_000; count++) {
      await call(caller);
    }
  };
  await Promise.all(Array.from({ length: callers }, loop));
  return (count * 1_000) / (performance.now() - startMs);
}
