// A service from topic to topic, as a process of its own: an invoice for each order. `main.ts` kills it.

import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { reusingEncoder } from "../../support/reused-buffer.js";

const encode = reusingEncoder();
const client = new Millrace({ bootstrap: process.argv[2] ?? "", logger: silentLogger });
await client
  .consumer({ group: "billing", topics: "orders", from: "earliest" })
  .run(
    (order, tx) =>
      tx.send({ topic: "invoices", key: order.key, value: encode(order.text() ?? "") }),
    {
      transactional: true,
      concurrency: 8,
      orderBy: "key",
    },
  );
