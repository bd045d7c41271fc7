// node bench/dist/rates.js --against CHECKOUT [--rounds 16] [--only NAME]
//
// Compares the rates of sends and of a queue with those of another built checkout. Each has its own
// broker, which syncs every write, and its own SDK. They take turns.

import { randomUUID } from "node:crypto";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import type * as Sdk from "millrace";
import { ScratchBroker } from "./scratch-broker.js";
import { sdkUrlOf } from "./sdk-url.js";
import { printRatios } from "./turns.js";

const { values } = parseArgs({
  options: {
    against: { type: "string" },
    rounds: { type: "string", default: "16" },
    only: { type: "string", default: "" },
  },
});

const topic = "bench";
const value = "v".repeat(100);
const LIST_RECORDS = 1_000;
const LISTS = 100;
const LISTS_IN_FLIGHT = 8;
const SINGLE_SENDS = 20_000;
const SENDERS = 200;

/** Does the work of one turn, and resolves to its number of records. */
type Turn = () => Promise<number>;
type Workload = (client: Sdk.Millrace, sdk: typeof Sdk) => Turn;

async function repeat(
  count: number,
  atOnce: number,
  call: () => Promise<unknown>,
): Promise<number> {
  let left = count;
  const loop = async (): Promise<void> => {
    while (left-- > 0) {
      await call();
    }
  };
  await Promise.all(Array.from({ length: atOnce }, loop));
  return count;
}

const withId = (): Sdk.ProducerRecord => ({ topic, value, recordId: randomUUID() });

function lists(client: Sdk.Millrace, next: () => Sdk.ProducerRecord): Turn {
  const producer = client.producer();
  const send = (): Promise<unknown> => producer.send(Array.from({ length: LIST_RECORDS }, next));
  return async () => LIST_RECORDS * (await repeat(LISTS, LISTS_IN_FLIGHT, send));
}

const workloads: Record<string, Workload> = {
  "plain lists": (client) => lists(client, () => ({ topic, value })),
  "lists with ids": (client) => lists(client, withId),
  "single sends with ids"(client) {
    const producer = client.producer();
    return () => repeat(SINGLE_SENDS, SENDERS, () => producer.send(withId()));
  },
  "a queue without results"(client, { defineQueue }) {
    const queue = client.queue(defineQueue(topic));
    let onJob = (): void => {};
    void queue.work(() => onJob(), { concurrency: 100 });
    return async () => {
      let left = SINGLE_SENDS;
      const handled = new Promise<void>((done) => {
        onJob = () => (--left === 0 ? done() : undefined);
      });
      await Promise.all([repeat(SINGLE_SENDS, SENDERS, () => queue.add(value)), handled]);
      return SINGLE_SENDS;
    };
  },
};

async function startSide(name: string, checkout: string, workload: Workload) {
  const sdk = (await import(sdkUrlOf(checkout))) as typeof Sdk;
  const cli = resolve(checkout, "packages/cli/dist/main.cjs");
  const broker = await ScratchBroker.start({ cli });
  const client = new sdk.Millrace(broker.url);
  await client.admin().createTopic(topic, { partitions: 1 });
  const turn = workload(client, sdk);
  return {
    name,
    async measure(): Promise<number> {
      const startedMs = performance.now();
      return (1_000 * (await turn())) / (performance.now() - startedMs);
    },
    async [Symbol.asyncDispose](): Promise<void> {
      await client.close();
      await broker[Symbol.asyncDispose]();
    },
  };
}

if (values.against === undefined) {
  throw new Error("name a built checkout to compare with: --against CHECKOUT");
}
for (const [name, workload] of Object.entries(workloads)) {
  if (name.includes(values.only)) {
    await using other = await startSide(values.against, values.against, workload);
    await using own = await startSide(
      "here",
      fileURLToPath(new URL("../..", import.meta.url)),
      workload,
    );
    await printRatios(`${name}, records/s`, [other, own], Number(values.rounds));
  }
}
