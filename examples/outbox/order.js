// Places an order for each argument. An order and its event commit together, or not at all.

import { database } from "./database.js";

for (const item of process.argv.slice(2)) {
  await database.query("BEGIN");
  const { rows } = await database.query("INSERT INTO orders (item) VALUES ($1) RETURNING *", [
    item,
  ]);
  const [order] = rows;
  await database.query("INSERT INTO outbox (topic, key, value) VALUES ('orders', $1, $2)", [
    order.id,
    JSON.stringify(order),
  ]);
  await database.query("COMMIT");
  console.log(`placed order ${order.id}`);
}
await database.end();
