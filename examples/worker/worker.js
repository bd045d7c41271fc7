// Charges payments: several at a time, in order for each customer, again when it fails. Start it as often as you like: the
// processes share the work. Ctrl-C finishes what is under way.

import { Millrace } from "millrace";

const client = new Millrace(process.argv[2] ?? "ws://127.0.0.1:9092");
await client.admin().createTopic("payments", { partitions: 3, ifNotExists: true });
const consumer = client.consumer({ group: "billing", topics: "payments" });

process.once("SIGINT", () => client.close());
process.once("SIGTERM", () => client.close());

await consumer.run(charge, {
  concurrency: 8,
  orderBy: "key",
  retry: { attempts: 3, backoffMs: 200 },
  deadLetter: "payments-dead",
});

/** Stands for a call of a payment provider, which fails for a while now and then, and for some cards for ever. */
async function charge(record, { attempt }) {
  const { amount, card } = record.json();
  if (card === "stolen" || (card === "slow" && attempt === 1)) {
    throw new Error(`the provider refused the card: ${card}`);
  }
  console.log(`${record.keyText()} paid ${amount}`);
}
