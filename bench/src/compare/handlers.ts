// The rate at which an empty handler works off a backlog. Each SDK has a process of its own, and
// they read from one broker.

import { fork } from "node:child_process";
import { once } from "node:events";
import { Millrace } from "millrace";
import { ScratchBroker } from "../scratch-broker.js";
import type { Turn } from "./reader.js";
import { compareInTurns, type Figures, type Side } from "./turns.js";
import { type Workload, withCheckouts } from "./workload.js";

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

const readerOf =
  (url: string, turn: Turn) =>
  async (checkout: string, use: (measure: Side["measure"]) => Promise<void>): Promise<void> => {
    const reader = fork(new URL("reader.js", import.meta.url), [checkout, url]);
    const ended = new AbortController();
    reader.once("exit", () => ended.abort(new Error(`the reader of ${checkout} has ended`)));
    await use(async () => {
      reader.send(turn);
      const [figures] = await once(reader, "message", { signal: ended.signal });
      return figures as Figures;
    }).finally(() => reader.kill());
  };

export const handlers: Workload = async (title, settings) => {
  const { records: count, turns = 9 } = settings;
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
  for (const [shapeName, shape] of Object.entries(shapes)) {
    await withCheckouts(settings, readerOf(broker.url, { ...shape, count }), (readers) => {
      const sides = readers.map(([name, measure]) => ({ name, measure }));
      return compareInTurns(`${title}, ${shapeName}`, sides, { turns });
    });
  }
};
