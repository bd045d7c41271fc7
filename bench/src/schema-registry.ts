// node bench/dist/schema-registry.js [SUBJECTS...]
//
// Fills the schema registry of a real broker with subjects of 10 versions, and restarts the broker.
// Prints the time to the first answer, the memory, and a look-up by id as a ratio to `/health`.
// Then compares the throughput of a registered JSON topic with that of an unregistered one.

import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { Agent, request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Millrace } from "millrace";
import { z } from "zod";
import { BrokerProcess } from "./broker-process.js";

const VERSIONS = 10;
const WRITERS = 64;
const LOOK_UPS = 2000;
const ROUNDS = 61;
const ROUND_RECORDS = 10_000;
const agent = new Agent({ keepAlive: true });

function send({ url }: BrokerProcess, path: string, body?: object): Promise<void> {
  return new Promise((resolve, reject) => {
    const options = { agent, method: body === undefined ? "GET" : "POST" };
    request(new URL(path, url.replace(/^ws/, "http")), options, (response) => {
      const { statusCode } = response;
      response.resume().once("end", () => {
        if (statusCode === 200) {
          resolve();
        } else {
          reject(new Error(`${path} got the status ${statusCode}`));
        }
      });
    })
      .once("error", reject)
      .end(body && JSON.stringify(body));
  });
}

async function fill(broker: BrokerProcess, subjects: number): Promise<void> {
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < subjects) {
      const name = `S${next++}`;
      const fields = [];
      while (fields.length < VERSIONS) {
        fields.push({ name: `field${fields.length}`, type: "long", default: 0 });
        const schema = JSON.stringify({ type: "record", name, fields });
        await send(broker, `/subjects/${name}/versions`, { schema });
      }
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}

async function millisecondsOf(work: () => Promise<void>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}

async function measure(subjects: number, copy: string): Promise<Record<string, number>> {
  let fillMs: number;
  {
    await using first = await BrokerProcess.start();
    fillMs = await millisecondsOf(() => fill(first, subjects));
    await first.stop();
    cpSync(first.dataDirectory, copy, { recursive: true });
  }
  const startMs = performance.now();
  await using broker = await BrokerProcess.start({ flags: [`--data-dir=${copy}`] });
  await send(broker, `/schemas/ids/${subjects * VERSIONS}`);
  const firstAnswerMs = performance.now() - startMs;
  const { residentMegabytes } = broker.figures();
  let [healthMs, lookUpMs] = [0, 0];
  for (let count = 0; count < LOOK_UPS; count++) {
    healthMs += await millisecondsOf(() => send(broker, "/health"));
    lookUpMs += await millisecondsOf(() => send(broker, `/schemas/ids/${1 + (count % subjects)}`));
  }
  return {
    subjects,
    registrationsPerSecond: Math.round((1000 * subjects * VERSIONS) / fillMs),
    firstAnswerMs: Math.round(firstAnswerMs),
    residentMegabytes: Math.round(residentMegabytes),
    lookUpPerHealth: Number((lookUpMs / healthMs).toFixed(2)),
  };
}

/** Returns the median of the rounds' ratios. A round sends records and reads them back. */
async function registeredPerPlain(): Promise<number> {
  await using broker = await BrokerProcess.start();
  await using client = new Millrace(broker.url);
  const value = z.object({ id: z.number(), customer: z.string(), note: z.string() });
  const records = Array.from({ length: ROUND_RECORDS }, (_, id) => ({
    value: { id, customer: `customer-${id}`, note: "n".repeat(60) },
  }));
  const roundOn = async (name: string, register: boolean): Promise<() => Promise<void>> => {
    await client.admin().createTopic(name);
    const topic = client.topic(name, { value, register });
    const consumer = topic.consumer({ from: "earliest" })[Symbol.asyncIterator]();
    return async () => {
      await topic.send(records);
      for (const _ of records) {
        await consumer.next();
      }
    };
  };
  const [plain, registered] = [await roundOn("plain", false), await roundOn("registered", true)];
  const ratios: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    ratios.push((await millisecondsOf(plain)) / (await millisecondsOf(registered)));
  }
  return ratios.sort((a, b) => a - b)[ROUNDS >> 1] ?? Number.NaN;
}

const sizes = process.argv.slice(2).map(Number);
const rows = [];
for (const subjects of sizes.length > 0 ? sizes : [1000, 10_000]) {
  const scratch = mkdtempSync(join(tmpdir(), "millrace-bench-"));
  try {
    rows.push(await measure(subjects, join(scratch, "data")));
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
agent.destroy();
console.table(rows);
console.log(`registered per unregistered throughput: ${(await registeredPerPlain()).toFixed(2)}`);
