// One process of the service: a worker or a relay. It starts as the guide's program does.

import { setTimeout as sleep } from "node:timers/promises";
import { outbox, schemaSql } from "@millrace/postgres";
import { Millrace } from "millrace";
import pg from "pg";
import { work } from "./program.js";

const [role, url = "", ledger = "", version] = process.argv.slice(2);
const client = new Millrace(url);
const pool = new pg.Pool().on("error", () => undefined);
const DEADLOCK = "40P01";

process.on("disconnect", () => process.exit());
// The database may be down or read-only.
while (
  !(await pool.query(schemaSql).catch((error) => error.code === DEADLOCK && Promise.reject(error)))
) {
  await sleep(200);
}
await (role === "relay"
  ? outbox(client, pool).relay()
  : work({ client, pool, ledger, isMended: version === "mended" }));
