// node bench/dist/guides.js [--seconds 2] [--only PATTERN]
//
// Runs the guides' first examples under load, on one broker. A call is repeated by one caller, and then by 200.
// A reader works on a backlog until the time or the backlog ends. The figures show orders of magnitude.

import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Millrace } from "millrace";
import { callsPerSecond } from "./calls-per-second.js";
import { type CallExample, calls, createTopic, type Scene, value } from "./guides/calls.js";
import { type ReaderExample, readers } from "./guides/readers.js";
import { ScratchBroker } from "./scratch-broker.js";

const BACKLOG = 300_000;
const KEYS = 1_000;

const { values: options } = parseArgs({
  options: { seconds: { type: "string", default: "2" }, only: { type: "string", default: "" } },
});
const seconds = Number(options.seconds);

async function measureCall(example: CallExample, scene: Scene): Promise<string> {
  const call = await example(scene);
  let serial = 0;
  const rateOf = async (callers: number): Promise<number> =>
    Math.round(await callsPerSecond(() => call(`key-${serial++}`), { callers, seconds }));
  // This warms up.
  await rateOf(4);
  return `${await rateOf(1)}/s by one caller, ${await rateOf(200)}/s by 200`;
}

async function measureReader(example: ReaderExample, scene: Scene): Promise<string> {
  const [topic, producer] = [await createTopic(scene), scene.client.producer()];
  const records = Array.from({ length: KEYS }, (_, index) => ({
    topic,
    key: `key-${index}`,
    value,
  }));
  for (let sent = 0; sent < BACKLOG; sent += KEYS) {
    await producer.send(records);
  }
  let [count, startMs] = [0, Number.POSITIVE_INFINITY];
  void example(scene, () => {
    if (count++ === 0) {
      startMs = performance.now();
    }
  });
  while (count < BACKLOG && performance.now() < startMs + 1_000 * seconds) {
    await sleep(2);
  }
  return `${Math.round((1_000 * count) / (performance.now() - startMs))}/s`;
}

await using broker = await ScratchBroker.start();

async function measureAll<Example>(
  examples: Readonly<Record<string, Example>>,
  measure: (example: Example, scene: Scene) => Promise<string>,
): Promise<void> {
  for (const [title, example] of Object.entries(examples)) {
    if (new RegExp(options.only).test(title)) {
      await using client = new Millrace(broker.url);
      const scene = { client, url: broker.url, name: title.replace(/\W+/g, "-") };
      console.log(`${title}: ${await measure(example, scene)}`);
    }
  }
}

await measureAll(calls, measureCall);
await measureAll(readers, measureReader);
