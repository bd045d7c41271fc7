// Many live readers of one whole topic: the server's CPU time for a delivery, beside NATS JetStream.
//
//   npm run bench:peers -- --fan-out [--readers 1000] [--rates 2,20] [--seconds 10] [--rounds 3]
//                                    [--only millrace,nats] [--against ../older]
//
// A rate is in records a second. Each reader gets each record, and both servers sync. The rate
// matters, because a busy server puts several records into one write to a reader.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { cpuSeconds } from "@millrace/tests/proc";
import { summarise } from "@millrace/tests/statistics";
import { type Audience, millraceAudience, natsAudience } from "./fan-out/readers.js";
import { fetchNats } from "./fetch.js";
import { Medians } from "./medians.js";
import { checkout } from "./places.js";
import { startServer } from "./servers/start.js";

const VALUE_BYTES = 200;
const WARM_UP = { rate: 5, seconds: 6 };
const DELIVERY_TIMEOUT_MS = 60_000;

const { values } = parseArgs({
  options: {
    "fan-out": { type: "boolean" },
    readers: { type: "string", default: "1000" },
    rates: { type: "string", default: "2,20" },
    seconds: { type: "string", default: "10" },
    rounds: { type: "string", default: "3" },
    only: { type: "string", default: "millrace,nats" },
    against: { type: "string" },
  },
});
const readerCount = Number(values.readers);
const medians = new Medians();
let latenciesMs: number[] = [];

const viewOf = ({ buffer, byteOffset }: Uint8Array): DataView => new DataView(buffer, byteOffset);

/** Sends at an even rate, and resolves when each reader has each record. */
async function deliver(audience: Audience, { rate, seconds }: typeof WARM_UP): Promise<void> {
  latenciesMs = [];
  const startMs = performance.now();
  const sends: Promise<unknown>[] = [];
  while (sends.length < rate * seconds) {
    const dueMs = startMs + (sends.length * 1_000) / rate;
    if (dueMs > performance.now()) {
      await sleep(dueMs - performance.now());
    }
    const value = new Uint8Array(VALUE_BYTES);
    viewOf(value).setFloat64(0, dueMs);
    sends.push(audience.send(value));
  }
  await Promise.all(sends);
  const deadlineMs = performance.now() + DELIVERY_TIMEOUT_MS;
  while (latenciesMs.length !== sends.length * readerCount) {
    if (performance.now() > deadlineMs) {
      throw new Error(`${latenciesMs.length} of ${sends.length * readerCount} deliveries arrived`);
    }
    await sleep(20);
  }
}

async function measure(title: string, kind: "millrace" | "nats", root = checkout): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "millrace-fan-out-"));
  process.once("exit", () => rmSync(directory, { recursive: true, force: true }));
  const logFile = join(directory, "server.log");
  const server = await startServer({ kind, root, durability: "strict", directory, logFile });
  const audience = await (kind === "nats" ? natsAudience : millraceAudience)(server.address);
  for (let count = 0; count < readerCount; count++) {
    await audience.addReader((value) =>
      latenciesMs.push(performance.now() - viewOf(value).getFloat64(0)),
    );
  }
  await deliver(audience, WARM_UP);
  for (const rate of values.rates.split(",").map(Number)) {
    const before = cpuSeconds(server.pids);
    await deliver(audience, { rate, seconds: Number(values.seconds) });
    const { p50 = 0, p99 = 0 } = summarise(latenciesMs) ?? {};
    medians.add(`${title}, ${rate}/s`, {
      "CPU µs a delivery": ((cpuSeconds(server.pids) - before) * 1e6) / latenciesMs.length,
      "p50 ms": p50,
      "p99 ms": p99,
    });
  }
  await audience.close();
  await server.stop();
}

for (let round = 0; round < Number(values.rounds); round++) {
  if (values.only.includes("millrace")) {
    await measure("Millrace", "millrace");
  }
  if (values.against !== undefined) {
    await measure(values.against, "millrace", resolve(values.against));
  }
  if (values.only.includes("nats")) {
    fetchNats(console.error);
    await measure("NATS", "nats");
  }
}
medians.print({ json: false });
