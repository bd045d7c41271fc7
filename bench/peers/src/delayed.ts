// npm run bench:peers -- --delayed [--json]
//
// The cost of waiting delayed records: the broker's memory, its start, and how late records arrive
// meanwhile. The broker runs in this process, so that its memory can be read after a collection.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { silentLogger } from "@millrace/runtime";
import { startServer } from "@millrace/server";
import { percentile } from "@millrace/tests/statistics";
import { Millrace } from "millrace";
import { Medians } from "./medians.js";

const { values } = parseArgs({
  options: { delayed: { type: "boolean" }, json: { type: "boolean", default: false } },
});

const COUNTS = [1_000, 100_000, 1_000_000];
const SEND_STEP = 1_000;
const PROBES = 500;
const PROBE_PAUSE_MS = 10;
const HOUR_MS = 3_600_000;

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

async function usedBytes(): Promise<number> {
  for (let round = 0; round < 3; round++) {
    collect();
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  const { arrayBuffers, heapUsed } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

async function withBroker<T>(
  dataDirectory: string,
  work: (client: Millrace) => Promise<T>,
): Promise<T> {
  const server = await startServer({ dataDirectory, port: 0, logger: silentLogger });
  try {
    await using client = new Millrace(server.url);
    return await work(client);
  } finally {
    await server.stop();
  }
}

async function fill(client: Millrace, count: number): Promise<void> {
  await client.admin().createTopic("later", { partitions: 4, ifNotExists: true });
  const producer = client.producer();
  const record = () => ({
    topic: "later",
    value: "x".repeat(100),
    delayMs: HOUR_MS * (1 + Math.random()),
  });
  for (let sent = 0; sent < count; sent += SEND_STEP) {
    await producer.send(Array.from({ length: SEND_STEP }, record));
  }
}

/** Returns how long after their time records reach a consumer, in order. */
async function lateness(client: Millrace): Promise<number[]> {
  await using consumer = client.consumer({ topics: "later" });
  await consumer.ready();
  const firstMs = Date.now() + 1_000;
  const times = Array.from({ length: PROBES }, (_, index) => firstMs + index * PROBE_PAUSE_MS);
  await client
    .producer()
    .send(times.map((deliverAt) => ({ topic: "later", value: `${deliverAt}`, deliverAt })));
  const samples: number[] = [];
  for await (const record of consumer) {
    if (samples.push(Date.now() - Number(record.text())) === PROBES) {
      break;
    }
  }
  return samples.sort((a, b) => a - b);
}

const directory = mkdtempSync(join(tmpdir(), "millrace-delayed-"));
const medians = new Medians();
try {
  let baseBytes: number | undefined;
  for (const [index, count] of COUNTS.entries()) {
    await withBroker(directory, (client) => fill(client, count - (COUNTS[index - 1] ?? 0)));
    const startedAt = performance.now();
    await withBroker(directory, async (client) => {
      const { counts } = await client.admin().scheduled.list({ limit: 0 });
      const startMs = performance.now() - startedAt;
      const bytes = await usedBytes();
      baseBytes ??= bytes;
      const late = await lateness(client);
      medians.add(`${counts.get("later")} waiting`, {
        "start ms": startMs,
        "bytes/record beyond the first row": (bytes - baseBytes) / count,
        "earliest ms": late[0] ?? 0,
        "late p50 ms": percentile(late, 0.5),
        "late p99 ms": percentile(late, 0.99),
      });
    });
  }
} finally {
  rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
}
medians.print(values);
