// A service from topic to topic, as a process of its own: an invoice for each order. `main.ts` kills it,
// or stops it with a `close` that times out, so that some handlers return before the last commit.

import { setTimeout as sleep } from "node:timers/promises";
import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { reusingEncoder } from "../../support/reused-buffer.js";

const CLOSE_TIMEOUT_MS = 5;
const REVOKE_MS = 50;
/** One handler in this many takes long, and has no signal. */
const SLOW_ONE_IN = 4;
const SLOW_MS_MAX = 120;

const encode = reusingEncoder();
const client = new Millrace({ bootstrap: process.argv[2] ?? "", logger: silentLogger });
process.once("SIGTERM", () => {
  // It rejects if the timeout has left a commit unconfirmed.
  void client.close({ timeoutMs: CLOSE_TIMEOUT_MS }).then(
    () => process.exit(),
    () => process.exit(),
  );
});
const onRevoked = (): Promise<void> => sleep(REVOKE_MS);
await client.consumer({ group: "billing", topics: "orders", from: "earliest", onRevoked }).run(
  async (order, tx) => {
    const number = Number(order.text());
    if (number % SLOW_ONE_IN === 0) {
      await sleep((number * 7) % SLOW_MS_MAX);
    }
    if (number % 2 === 0) {
      tx.send({ topic: "invoices", key: order.key, value: encode(`${number}`) });
    } else {
      // Other orders have the same account, so some appends conflict.
      const account = client.key("invoices", `account-${number % 30}`);
      const { version } = await account.latest();
      tx.append(account, { value: encode(`${number}`) }, { expect: version });
    }
  },
  {
    transactional: true,
    concurrency: 8,
    orderBy: "key",
    retry: { attempts: 1_000, backoffMs: 5, backoffMaxMs: 50 },
  },
);
