// node bench/dist/run-rate.js --against CHECKOUT [--turns 9] [--records 300000]
//
// The rate at which an empty handler works off a backlog, beside the SDK of another built checkout.
// Each SDK has a process of its own, and they take turns on one broker. The first turn only warms up.

import { fork } from "node:child_process";
import { once } from "node:events";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { Millrace } from "millrace";
import type { Reading, Turn } from "./run-rate-reader.js";
import { ScratchBroker } from "./scratch-broker.js";

const SEND_COUNT = 5_000;
const shapes: Readonly<Record<string, Omit<Turn, "count">>> = {
  run: { kind: "run" },
  "run in a group": { kind: "run", isMember: true },
  "run in a group, async handler": { kind: "async run", isMember: true },
  "the same, 32 keys at a time": {
    kind: "async run",
    isMember: true,
    options: { concurrency: 32, orderBy: "key" },
  },
  "for await": { kind: "loop" },
};

const { values } = parseArgs({
  options: {
    against: { type: "string" },
    turns: { type: "string", default: "9" },
    records: { type: "string", default: "300000" },
  },
});
if (values.against === undefined) {
  throw new Error("name another built checkout with --against");
}
const count = Number(values.records);
const median = (numbers: readonly number[]): number =>
  numbers.toSorted((a, b) => a - b)[numbers.length >> 1] as number;

await using broker = await ScratchBroker.start({
  config: { "group.initial.rebalance.delay.ms": "0" },
});
await using client = new Millrace(broker.url);
await client.admin().createTopic("orders", { partitions: 4 });
const producer = client.producer();
const value = "x".repeat(100);
for (let sent = 0; sent < count; sent += SEND_COUNT) {
  await producer.send(
    Array.from({ length: SEND_COUNT }, (_, n) => ({ topic: "orders", key: `${n}`, value })),
  );
}

const program = fileURLToPath(new URL("run-rate-reader.js", import.meta.url));
const checkouts = [fileURLToPath(new URL("../..", import.meta.url)), resolve(values.against)];
console.log("records/s here, there; medians of the turns' ratios: rate, CPU time");
for (const [name, shape] of Object.entries(shapes)) {
  const sides = checkouts.map((checkout) => ({
    reader: fork(program, [checkout, broker.url]),
    readings: [] as Reading[],
  }));
  for (let turn = 0; turn <= Number(values.turns); turn++) {
    for (const { reader, readings } of turn % 2 === 0 ? sides : sides.toReversed()) {
      reader.send({ ...shape, count } satisfies Turn);
      readings.push((await once(reader, "message"))[0] as Reading);
    }
  }
  const [here = [], there = []] = sides.map(({ readings }) => readings.slice(1));
  const ratioOf = (figure: keyof Reading): string =>
    median(here.map((each, turn) => each[figure] / (there[turn] as Reading)[figure])).toFixed(2);
  const rates = [here, there].map((readings) =>
    median(readings.map(({ rate }) => rate))
      .toFixed(0)
      .padStart(9),
  );
  console.log(`${rates.join("")}  ${ratioOf("rate")}  ${ratioOf("cpuMicroseconds")}  ${name}`);
  for (const { reader } of sides) {
    reader.kill();
  }
}
