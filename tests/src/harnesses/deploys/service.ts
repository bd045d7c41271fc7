// One process of the service that `deploys` replaces again and again: node service.js URL
// It reads a topic as a group, in transactions and as a queue, and prints each start and each end.
// SIGTERM closes it with all the time that it needs, and SIGINT with too little.

import { writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Millrace, type RecordHandler, type TransactionHandler } from "millrace";

const STEP_COUNT = 10;
const STEP_MS = 100;
const SHORT_TIMEOUT_MS = 200;
const REVOKE_MS = 300;

const say = (line: string): void => void writeSync(1, `${line}\n`);

/** Works for a second. For even records it returns on its signal, and for odd ones it throws. */
const handlerOf =
  (group: string): RecordHandler =>
  async (record, { signal }) => {
    const id = Number(record.text());
    say(`started ${group} ${id}`);
    for (let step = 0; step < STEP_COUNT; step++) {
      if (signal.aborted) {
        return;
      }
      await sleep(STEP_MS, undefined, id % 2 === 0 ? {} : { signal });
    }
    say(`completed ${group} ${id}`);
  };

/** Every third handler ignores its signal, so it can return after a `close` has given it up. */
const invoice: TransactionHandler = async (record, tx) => {
  const id = Number(record.text());
  const signal = id % 3 === 0 ? new AbortController().signal : tx.signal;
  await handlerOf("transactional")(record, { attempt: tx.attempt, signal });
  tx.send({ topic: "invoices", value: `${id}` });
};

const client = new Millrace(process.argv[2] as string);
process.once("SIGTERM", () => void client.close());
process.once("SIGINT", () => void client.close({ timeoutMs: SHORT_TIMEOUT_MS }));
const source = { topics: "orders", from: "earliest" } as const;
const options = { concurrency: 8, orderBy: "key" } as const;
const group = client.consumer({ ...source, group: "group" });
const transactional = client.consumer({
  ...source,
  group: "transactional",
  onRevoked: () => sleep(REVOKE_MS),
});
const queue = client.consumer({ ...source, group: "queue", mode: "queue" });
await Promise.all([
  group.run(handlerOf("group"), options),
  transactional.run(invoice, { ...options, transactional: true }),
  queue.run(handlerOf("queue"), { concurrency: 8 }),
  Promise.all([group.ready(), transactional.ready(), queue.ready()]).then(() => say("ready")),
]);
