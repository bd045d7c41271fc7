// Kills relays, consumers and workers of millrace/postgres around their commits while orders arrive. The
// projection and the mails must equal the ledger, on PostgreSQL itself and through PgBouncer.

import { deepStrictEqual, ok } from "node:assert";
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { schemaSql } from "@millrace/postgres";
import { createTestBroker } from "@millrace/testing";
import pg from "pg";
import { startPgBouncer, startPostgres } from "./postgres.js";
import { mails, ORDERS, placeOrder, roles, TABLES } from "./shop.js";

const CATCH_UP_MS = 180_000;

interface Kills {
  readonly url: string;
  readonly port: number;
  readonly rounds: number;
}

/** Starts the role again after each kill. Resolves to its last process, which lives. */
async function killRepeatedly(role: string, { port, rounds, url }: Kills): Promise<ChildProcess> {
  const start = (when: string, nth: number): ChildProcess =>
    fork(new URL("victim.js", import.meta.url), [role, url, `${port}`, when, `${nth}`]);
  for (let round = 0; round < rounds; round++) {
    const [, signal] = await once(
      start(round % 2 === 0 ? "before" : "after", 1 + (round % 3) * 2),
      "exit",
    );
    ok(signal === "SIGKILL", `the ${role} has ended by itself`);
  }
  return start("never", 0);
}

async function play(name: string, port: number, rounds: number): Promise<void> {
  await using broker = await createTestBroker();
  await broker.createTopic(ORDERS, { partitions: 3 });
  const client = broker.client();
  const pool = new pg.Pool({ port });
  await pool.query(`drop schema public cascade; create schema public; ${schemaSql} ${TABLES}`);
  const rowsOf = async (text: string): Promise<unknown[]> => (await pool.query(text)).rows;
  let isOpen = true;
  const shops = [0, 1, 2].map(async (shop) => {
    for (let count = 0; isOpen; count++) {
      await placeOrder(client, pool, (count * count + shop) % 20, count % 10 !== 3);
      await sleep(30);
    }
  });
  const survivors = await Promise.all(
    ["relay", ...Object.keys(roles)].map((role) =>
      killRepeatedly(role, { port, rounds, url: broker.url }),
    ),
  );
  try {
    isOpen = false;
    await Promise.all(shops);
    const ledger = await rowsOf("select * from ledger order by account, number");
    const behind =
      "select id from ledger except (select id from projection intersect select id from mailed)";
    for (
      const endMs = performance.now() + CATCH_UP_MS;
      (await rowsOf(behind)).length > 0;
      await sleep(200)
    ) {
      ok(performance.now() < endMs, "orders have not arrived");
    }
    await broker.drain(mails, { timeoutMs: CATCH_UP_MS });
    deepStrictEqual(
      await rowsOf("select id, account, number from projection order by account, seen"),
      ledger,
    );
    deepStrictEqual(
      await rowsOf("select id from mailed order by id"),
      await rowsOf("select id from ledger order by id"),
    );
    deepStrictEqual((await broker.records(ORDERS)).length, ledger.length);
    for (const { id, receipt } of (await pool.query("select * from mailed")).rows) {
      deepStrictEqual(await client.queue(mails).result(`mail-${id}`), receipt);
    }
    console.log(
      `${name}: ${survivors.length * rounds} kills, and each of ${ledger.length} orders was applied once, in its account's order`,
    );
  } finally {
    await Promise.all(
      survivors.filter((child) => child.kill("SIGKILL")).map((child) => once(child, "exit")),
    );
    await pool.end();
  }
}

export async function playKills(rounds: number): Promise<void> {
  using postgres = startPostgres();
  await using bouncer = await startPgBouncer(postgres);
  await play("PostgreSQL", 5432, rounds);
  await play("PgBouncer", bouncer.port, rounds);
}
