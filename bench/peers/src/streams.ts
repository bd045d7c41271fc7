// npm run bench:peers -- --streams [--rounds 3] [--records 3000000] [--only TEXT] [--json]
//
// The same count per key and minute, exactly once, with @millrace/streams on Millrace and with Kafka
// Streams on Apache Kafka. Both use one thread and commit every 100 ms, which are their defaults.

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { cpuSeconds, peakBytes } from "@millrace/tests/proc";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { fetchKafka, kafkaClassPath } from "./fetch.js";
import { Medians } from "./medians.js";
import { pause } from "./pause.js";
import { builtDirectory } from "./places.js";
import { clientJvm } from "./run-process.js";
import { logTail, type RunningServer, ServerProcess } from "./servers/server.js";
import { startServer } from "./servers/start.js";

const PARTITIONS = 4;
const KEYS = 10_000;
const RECORDS_PER_WINDOW = 10 * KEYS;
const WINDOW_MS = 60_000;
const VALUE = Buffer.alloc(100, "x");
const TIMEOUT_MS = 300_000;

const { values } = parseArgs({
  options: {
    streams: { type: "boolean" },
    rounds: { type: "string", default: "3" },
    records: { type: "string", default: "3000000" },
    only: { type: "string", default: "" },
    json: { type: "boolean", default: false },
  },
});
const records = Math.ceil(Number(values.records) / RECORDS_PER_WINDOW) * RECORDS_PER_WINDOW;
const say = (message: string): void => void process.stderr.write(`${message}\n`);

const node = [process.execPath, join(builtDirectory, "services", "windowed-count.js")] as const;
const java = ["java", ...clientJvm, "-cp", kafkaClassPath(), "WindowedCount"] as const;
const contenders = (
  [
    { title: "Millrace, memory", kind: "millrace", command: node, flags: ["memory"] },
    { title: "Millrace, disk", kind: "millrace", command: node, flags: [] },
    { title: "Kafka Streams, memory", kind: "kafka", command: java, flags: ["memory"] },
    { title: "Kafka Streams, RocksDB", kind: "kafka", command: java, flags: [] },
  ] as const
).filter(({ title }) => title.includes(values.only));

async function createTopic(kafka: Kafka, topic: string): Promise<void> {
  const admin = kafka.admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic, numPartitions: PARTITIONS }] });
  await admin.disconnect();
}

/** Writes one window more than is measured, because later records close a window. */
async function fill(kafka: Kafka): Promise<void> {
  await createTopic(kafka, "events");
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  const total = records + RECORDS_PER_WINDOW;
  const startMs = (Math.floor(Date.now() / WINDOW_MS) - total / RECORDS_PER_WINDOW) * WINDOW_MS;
  for (let sent = 0; sent < total; sent += KEYS) {
    const messages = Array.from({ length: KEYS }, (_, key) => ({
      key: `key-${key}`,
      partition: key % PARTITIONS,
      value: VALUE,
      timestamp: String(startMs + Math.floor(((sent + key) * WINDOW_MS) / RECORDS_PER_WINDOW)),
    }));
    await producer.send({ topic: "events", messages });
  }
  await producer.disconnect();
}

/** Measures from the first third of the committed counts on; the rest is the warm-up. */
async function measure(
  { command, flags }: (typeof contenders)[number],
  { kafka, server }: { readonly kafka: Kafka; readonly server: RunningServer },
  name: string,
): Promise<Record<string, number>> {
  await createTopic(kafka, name);
  let counted = 0;
  const observer = kafka.consumer({ groupId: `${name}-observer`, maxWaitTimeInMs: 100 });
  await observer.connect();
  await observer.subscribe({ topics: [name], fromBeginning: true });
  await observer.run({
    autoCommit: false,
    eachBatch: ({ batch }) => {
      counted += batch.messages.reduce((sum, { value }) => sum + Number(value?.toString()), 0);
      return Promise.resolve();
    },
  });
  const logFile = join(directory, `${name}.log`);
  const parameters = [server.address, name, String(WINDOW_MS), join(directory, name), ...flags];
  const app = ServerProcess.spawn([...command, ...parameters], { logFile });
  const reach = async (count: number) => {
    for (const untilMs = performance.now() + TIMEOUT_MS; counted < count; await pause(5)) {
      if (performance.now() > untilMs || peakBytes([app.pid]) === 0) {
        throw new Error(`${name} counted ${counted} of ${count} records:\n${logTail(logFile)}`);
      }
    }
    return {
      counted,
      ms: performance.now(),
      app: cpuSeconds([app.pid]),
      broker: cpuSeconds(server.pids),
    };
  };
  try {
    const [from, to] = [await reach(records / 3), await reach(records)];
    if (counted !== records) {
      throw new Error(`${name} counted ${counted} records instead of ${records}`);
    }
    const count = to.counted - from.counted;
    return {
      "records/s": Math.round((count * 1000) / (to.ms - from.ms)),
      "CPU µs/record": ((to.app - from.app) * 1e6) / count,
      "broker's CPU µs/record": ((to.broker - from.broker) * 1e6) / count,
      "peak MB": peakBytes([app.pid]) / 1e6,
      "broker's peak MB": peakBytes(server.pids) / 1e6,
    };
  } finally {
    await app.stop();
    await observer.disconnect();
  }
}

const directory = mkdtempSync(join(tmpdir(), "millrace-streams-"));
process.once("exit", () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }));
const medians = new Medians();

for (const kind of new Set(contenders.map((contender) => contender.kind))) {
  if (kind === "kafka") {
    fetchKafka(say);
  }
  const place = { directory: join(directory, kind), logFile: join(directory, `${kind}.log`) };
  mkdirSync(place.directory);
  const server = await startServer({
    kind,
    durability: kind === "kafka" ? "default" : "sync",
    ...place,
  });
  try {
    const kafka = new Kafka({
      brokers: [server.address.replace("ws://", "")],
      logLevel: logLevel.NOTHING,
    });
    await fill(kafka);
    for (let round = 1; round <= Number(values.rounds); round++) {
      for (const [index, contender] of contenders.filter((each) => each.kind === kind).entries()) {
        const measured = await measure(contender, { kafka, server }, `${kind}-${round}-${index}`);
        say(`round ${round}: ${contender.title}: ${JSON.stringify(measured)}`);
        medians.add(contender.title, measured);
      }
    }
  } finally {
    await server.stop();
  }
}
medians.print(values);
