// The service that `kills.ts` kills: its tables, its topics, and its three kinds of process.

import { once, outbox } from "@millrace/postgres";
import { defineQueue, json, type Millrace } from "millrace";
import type { Pool, PoolClient } from "pg";

export const ORDERS = "orders";
export const mails = defineQueue("mails", {
  data: json<{ id: number }>(),
  result: json<number>(),
  retry: { attempts: 1_000, backoffMs: 10 },
});

export const TABLES = `
  create table accounts (id int primary key, orders int not null default 0);
  insert into accounts (id) select generate_series(0, 19);
  create table ledger (id serial primary key, account int not null, number int not null);
  create table projection (seen serial, id int not null, account int not null, number int not null);
  create table mailed (id int not null, receipt serial);`;

/** Places an order under its account's lock, with its event and its job. */
export async function placeOrder(
  client: Millrace,
  pool: Pool,
  account: number,
  commits: boolean,
): Promise<void> {
  const box = outbox(client, pool);
  const tx = await pool.connect();
  await tx.query("begin");
  const { rows } = await tx.query(
    `with account as (update accounts set orders = orders + 1 where id = $1 returning id, orders)
     insert into ledger (account, number) select id, orders from account returning *`,
    [account],
  );
  const [order] = rows;
  await box.send(tx, { topic: ORDERS, key: `${account}`, value: JSON.stringify(order) });
  await box.add(tx, mails, { id: order.id }, { id: `mail-${order.id}` });
  await tx.query(commits ? "commit" : "rollback");
  tx.release();
}

export const roles = {
  relay: (client: Millrace, pool: Pool): Promise<void> => outbox(client, pool).relay(),
  consumer: (client: Millrace, pool: Pool): Promise<void> =>
    client.consumer({ group: "projection", topics: ORDERS }).run(
      once(pool, "projection", async (record, tx) => {
        const text =
          "insert into projection (id, account, number) select * from json_populate_record(null::ledger, $1)";
        await (tx satisfies PoolClient).query(text, [record.text()]);
      }),
    ),
  worker: (client: Millrace, pool: Pool): Promise<void> =>
    client.queue(mails).work(
      once(pool, "mails", async (job, tx) => {
        const { rows } = await tx.query("insert into mailed (id) values ($1) returning receipt", [
          job.data.id,
        ]);
        return rows[0].receipt as number;
      }),
      { concurrency: 3 },
    ),
};
