// node bench/dist/cpu-per-record.js --against CHECKOUT [--rounds N] [--compression CODEC] [--ids]
//
// Compares the CPU time per record of this checkout with that of another built one. Each has its own
// broker process and SDK; they take turns in short slices, so that a noisy machine affects both alike.
// Prints the medians, and the median of the rounds' ratios. Linux only.

import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import type * as Sdk from "millrace";
import { cpuMicroseconds } from "./process-figures.js";
import { ScratchBroker } from "./scratch-broker.js";
import { sdkUrlOf } from "./sdk-url.js";

const { values } = parseArgs({
  options: {
    against: { type: "string" },
    rounds: { type: "string", default: "40" },
    compression: { type: "string", default: "none" },
    ids: { type: "boolean", default: false },
  },
});
const WARM_UP_ROUNDS = 10;
const VALUE = "v".repeat(100);

/** Records per send, and sends per slice. */
const workloads = { awaited: [1, 1_000], batched: [1_000, 50] } as const;

interface Side {
  readonly broker: ScratchBroker;
  readonly client: Sdk.Millrace;
  readonly producer: Sdk.Producer;
}

/** Microseconds per record. */
interface Cost {
  readonly broker: number;
  readonly client: number;
  readonly both: number;
}

async function open(checkout: string): Promise<Side> {
  const broker = await ScratchBroker.start({ cli: join(checkout, "packages/cli/dist/main.cjs") });
  const { Millrace } = (await import(sdkUrlOf(checkout))) as typeof Sdk;
  const client = new Millrace(broker.url);
  await client.admin().createTopic("bench", { config: { flush: "os" } });
  const compression = values.compression as Sdk.ProducerOptions["compression"];
  return { broker, client, producer: client.producer({ compression }) };
}

let idCount = 0;

async function slice(side: Side, [perSend, sends]: readonly [number, number]): Promise<Cost> {
  const record = { topic: "bench", value: VALUE };
  const recordOf = (): Sdk.ProducerRecord =>
    values.ids ? { ...record, recordId: `order-${idCount++}` } : record;
  const lists = Array.from({ length: sends }, () => Array.from({ length: perSend }, recordOf));
  const pids = [side.broker.pid, process.pid];
  const before = pids.map(cpuMicroseconds);
  for (const records of lists) {
    await (perSend === 1
      ? side.producer.send(records[0] as Sdk.ProducerRecord)
      : side.producer.send(records));
  }
  const [broker = 0, client = 0] = pids.map(
    (pid, index) => (cpuMicroseconds(pid) - (before[index] ?? 0)) / (perSend * sends),
  );
  return { broker, client, both: broker + client };
}

const median = (numbers: readonly number[]): number =>
  numbers.toSorted((a, b) => a - b)[numbers.length >> 1] ?? Number.NaN;

if (values.against === undefined) {
  throw new Error("name a built checkout to compare with: --against CHECKOUT");
}
const own = await open(fileURLToPath(new URL("../..", import.meta.url)));
const other = await open(resolve(values.against));
for (const [name, workload] of Object.entries(workloads)) {
  const rounds: { readonly own: Cost; readonly other: Cost }[] = [];
  for (let round = -WARM_UP_ROUNDS; round < Number(values.rounds); round++) {
    const isOwnFirst = round % 2 === 0;
    const first = await slice(isOwnFirst ? own : other, workload);
    const second = await slice(isOwnFirst ? other : own, workload);
    if (round >= 0) {
      rounds.push(isOwnFirst ? { own: first, other: second } : { own: second, other: first });
    }
  }
  for (const part of ["broker", "client", "both"] as const) {
    const here = median(rounds.map((round) => round.own[part])).toFixed(2);
    const there = median(rounds.map((round) => round.other[part])).toFixed(2);
    const ratio = median(rounds.map((round) => round.own[part] / round.other[part])).toFixed(3);
    console.log(`${name}, ${part}: ${here} µs per record here, ${there} there; ratio ${ratio}`);
  }
}
for (const { broker, client } of [own, other]) {
  await client.close();
  await broker[Symbol.asyncDispose]();
}
