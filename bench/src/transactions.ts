// node bench/dist/transactions.js [--callers 1,64] [--rounds 5] [--seconds 3] [--against CHECKOUT]
//
// The rate of concurrent transactions, against plain sends of the same records. Each caller awaits
// one call after the other, with two keyed records of 200 bytes for a topic of 12 partitions on one
// broker. All ways take turns. With --against, the SDK of another built checkout takes part.
// A second comparison has transactions with two appends each, of which none or 1 % meet a conflict.

import { parseArgs } from "node:util";
import { Millrace, type ProducerRecord } from "millrace";
import { ScratchBroker } from "./scratch-broker.js";
import { sdkUrlOf } from "./sdk-url.js";
import { callsPerSecond, printRatios } from "./turns.js";

type Call = (records: readonly ProducerRecord[]) => Promise<unknown>;

const topic = "bench";
const value = JSON.stringify({ text: "x".repeat(189) });

const { values: options } = parseArgs({
  options: {
    against: { type: "string" },
    callers: { type: "string", default: "1,64" },
    rounds: { type: "string", default: "5" },
    seconds: { type: "string", default: "3" },
  },
});

const recordsOf = (number: number): ProducerRecord[] =>
  [`from-${number}`, `to-${number}`].map((key) => ({ topic, key, value }));

async function clientOf(checkout: string, url: string): Promise<Millrace> {
  const sdk: { Millrace: typeof Millrace } = await import(sdkUrlOf(checkout));
  return new sdk.Millrace(url);
}

const transactionsOf =
  (sender: Millrace): Call =>
  (records) =>
    sender.transaction(({ send }) => void records.forEach(send));

await using broker = await ScratchBroker.start();
await using client = new Millrace(broker.url);
await using other = options.against ? await clientOf(options.against, broker.url) : undefined;
await client.admin().createTopic(topic, { partitions: 12 });
const producer = client.producer();
const ways = new Map<string, Call>([
  ["plain sends", (records) => producer.send(records)],
  ["transactions", transactionsOf(client)],
]);
if (other !== undefined) {
  ways.set(`transactions of ${options.against}`, transactionsOf(other));
  const otherProducer = other.producer();
  ways.set(`plain sends of ${options.against}`, (records) => otherProducer.send(records));
}

await client
  .admin()
  .createTopic("accounts", { partitions: 12, config: { "key.index": "true", "retention.ms": -1 } });
await client.key("accounts", "taken").append({ value }, { expect: "none" });
let accounts = 0;

async function openAccounts(isTaken: boolean): Promise<void> {
  const keys = [`account-${accounts++}`, isTaken ? "taken" : `account-${accounts++}`];
  await client
    .transaction((tx) => {
      for (const key of keys) {
        tx.append(client.key("accounts", key), { value }, { expect: "none" });
      }
    })
    .catch((error: unknown) => (isTaken ? undefined : Promise.reject(error)));
}

for (const callers of options.callers.split(",").map(Number)) {
  const sides = [...ways].map(([name, call]) => ({
    name,
    measure: () =>
      callsPerSecond((number) => call(recordsOf(number)), {
        callers,
        seconds: Number(options.seconds),
      }),
  }));
  await printRatios(`calls a second, ${callers} at a time`, sides, Number(options.rounds));
  const appends = [0, 1].map((percent) => ({
    name: `${percent} % of conflicts`,
    measure: () =>
      callsPerSecond((number) => openAccounts(number % 100 < percent), {
        callers,
        seconds: Number(options.seconds),
      }),
  }));
  await printRatios(
    `appends in transactions a second, ${callers} at a time`,
    appends,
    Number(options.rounds),
  );
}
