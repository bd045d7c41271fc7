// The thread with the live readers and the writer of one server. It posts the figures of each round.

import { randomInt } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import { cpuSeconds, peakBytes, resetPeak } from "@millrace/tests/proc";
import { summarise } from "@millrace/tests/statistics";
import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import { connect } from "@nats-io/transport-node";
import { Millrace } from "millrace";
import { type Setting, TOPIC, VALUE } from "./setting.js";

export interface LiveLoad extends Setting {
  readonly name: "Millrace" | "NATS";
  readonly address: string;
  readonly pids: readonly number[];
}

interface Pages {
  open(key: string): Promise<void>;
  send(key: string, value: string): Promise<unknown>;
}

const RECORDS_PER_SECOND = 1_000;
const OPENED_AT_ONCE = 50;
const TIMEOUT_MS = 60_000;

const { address, name, pids, readers, rounds, seconds } = workerData as LiveLoad;
let latenciesMs: number[] = [];
const receive = (value: string | null): void =>
  void latenciesMs.push(performance.now() - Number(value));

function millracePages(): Pages {
  const producer = new Millrace(address).producer();
  return {
    async open(key) {
      const client = new Millrace(address);
      await client.admin().listTopics();
      const follow = async (): Promise<void> => {
        for await (const record of client.key(TOPIC, key).watch()) {
          receive(record.text());
        }
      };
      void follow();
    },
    send: (key, value) => producer.send({ topic: TOPIC, key, value }),
  };
}

/** The readers are ordered consumers with a filter, which send no acknowledgements. */
async function natsPages(): Promise<Pages> {
  const writer = await connect({ servers: address });
  await (await jetstreamManager(writer)).streams.add({ name: TOPIC, subjects: [`${TOPIC}.*`] });
  const stream = jetstream(writer, { timeout: TIMEOUT_MS });
  return {
    async open(key) {
      const { consumers } = jetstream(await connect({ servers: address }), { timeout: TIMEOUT_MS });
      const consumer = await consumers.get(TOPIC, { filter_subjects: `${TOPIC}.${key}` });
      await consumer.consume({ callback: (message) => receive(message.string()) });
    },
    send: (key, value) => stream.publish(`${TOPIC}.${key}`, value),
  };
}

/** Sends at an even rate. A latency counts from the time at which its record was due. */
async function deliver(pages: Pages, count: number): Promise<void> {
  latenciesMs = [];
  const startMs = performance.now();
  const sends: Promise<unknown>[] = [];
  while (sends.length < count) {
    const dueMs = startMs + (sends.length * 1_000) / RECORDS_PER_SECOND;
    if (dueMs > performance.now()) {
      await sleep(1);
    } else {
      sends.push(pages.send(`user-${randomInt(readers)}`, `${dueMs}`.padEnd(VALUE.length)));
    }
  }
  await Promise.all(sends);
  for (
    const untilMs = performance.now() + TIMEOUT_MS;
    latenciesMs.length !== count;
    await sleep(20)
  ) {
    if (performance.now() > untilMs) {
      throw new Error(`${latenciesMs.length} of ${count} records have arrived`);
    }
  }
}

const pages = name === "NATS" ? await natsPages() : millracePages();
for (let first = 0; first < readers; first += OPENED_AT_ONCE) {
  const length = Math.min(OPENED_AT_ONCE, readers - first);
  await Promise.all(Array.from({ length }, (_, at) => pages.open(`user-${first + at}`)));
}
// Round 0 only warms up. By default the others last 30 seconds, in which both sides renew their polls.
for (let round = 0; round <= rounds; round++) {
  const before = cpuSeconds(pids);
  resetPeak(pids);
  await deliver(pages, 2 * seconds * RECORDS_PER_SECOND);
  const { p50 = 0, p99 = 0 } = summarise(latenciesMs) ?? {};
  if (round > 0) {
    parentPort?.postMessage({
      "CPU µs a record": ((cpuSeconds(pids) - before) * 1e6) / latenciesMs.length,
      "resident MB": peakBytes(pids) / 1e6,
      "p50 ms": p50,
      "p99 ms": p99,
    });
  }
}
process.exit(0);
