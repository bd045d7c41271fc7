// npm run bench:peers -- --consume-produce [--rounds 3] [--records 400000] [--rate 500] [--seconds 8] [--json]
//
// A service reads a record, sends one that it makes of it, and moves on: with transactions and without. The same service in the words
// of each client, with its own broker behind it. One observer, the same for all, fills the topic and watches the results.

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { cpuSeconds } from "@millrace/tests/proc";
import { fetchKafka, kafkaClassPath } from "./fetch.js";
import { Medians } from "./medians.js";
import { Observer } from "./observer.js";
import { builtDirectory } from "./places.js";
import { clientJvm } from "./run-process.js";
import type { ServerKind } from "./servers/server.js";
import { ServerProcess } from "./servers/server.js";
import { startServer } from "./servers/start.js";

/** What a service is told, as JSON, in the order of its parameters. */
export interface ServiceTask {
  readonly address: string;
  readonly from: string;
  readonly to: string;
  readonly isTransactional: boolean;
}

interface Contender {
  readonly title: string;
  readonly server: ServerKind;
  /** The server's setting, by its name in the tables. */
  readonly durability: string;
  readonly command: readonly [string, ...string[]];
}

const node = (name: string): Contender["command"] => [
  process.execPath,
  join(builtDirectory, "services", `${name}.js`),
];

const { values } = parseArgs({
  options: {
    "consume-produce": { type: "boolean" },
    rounds: { type: "string", default: "3" },
    records: { type: "string", default: "400000" },
    rate: { type: "string", default: "500" },
    seconds: { type: "string", default: "8" },
    "data-dir": { type: "string", default: tmpdir() },
    only: { type: "string" },
    json: { type: "boolean", default: false },
  },
});

const say = (message: string): void => void process.stderr.write(`${message}\n`);

fetchKafka(say);
const java = ["java", ...clientJvm, "-cp", kafkaClassPath(), "Service"] as const;
const contenders = (
  [
    { title: "Millrace", server: "millrace", durability: "sync", command: node("millrace") },
    { title: "Kafka, Java client", server: "kafka", durability: "default", command: java },
    { title: "Kafka, kafkajs", server: "kafka", durability: "default", command: node("kafkajs") },
  ] satisfies Contender[]
).filter(({ title }) => values.only === undefined || title.includes(values.only));

/** Records per second, latencies and CPU of one service with a broker of its own. */
async function measure(
  { command, durability, server: kind }: Contender,
  isTransactional: boolean,
): Promise<Record<string, number>> {
  const directory = mkdtempSync(join(values["data-dir"], "millrace-consume-produce-"));
  const data = join(directory, "server");
  mkdirSync(data);
  try {
    const logFile = join(directory, "server.log");
    const server = await startServer({ kind, durability, directory: data, logFile });
    const task = { from: "orders", to: "invoices", isTransactional };
    const observer = await Observer.start({
      address: server.address.replace("ws://", ""),
      ...task,
    });
    try {
      const records = Number(values.records);
      await observer.fill(records);
      const job: ServiceTask = { address: server.address, ...task };
      const service = ServerProcess.spawn([...command, JSON.stringify(job)], {
        logFile: join(directory, "service.log"),
      });
      try {
        // The first half warms everybody up.
        await observer.seen(records / 2);
        const [startedAt, cpuBefore] = [performance.now(), cpuSeconds(server.pids)];
        const before = observer.count;
        await observer.seen(records);
        const took = (performance.now() - startedAt) / 1000;
        const cpu = cpuSeconds(server.pids) - cpuBefore;
        const processed = observer.count - before;
        const latency = await observer.latency(Number(values.rate), Number(values.seconds));
        return {
          "records/s": Math.round(processed / took),
          "broker's CPU µs/record": (cpu * 1e6) / processed,
          "p50 ms": latency.p50,
          "p99 ms": latency.p99,
        };
      } finally {
        await service.stop();
      }
    } finally {
      await observer.stop();
      await server.stop();
    }
  } finally {
    rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  }
}

const medians = new Medians();
for (let round = 1; round <= Number(values.rounds); round++) {
  for (const contender of contenders) {
    for (const isTransactional of [false, true]) {
      const title = `${contender.title}, ${isTransactional ? "transactions" : "at least once"}`;
      const measured = await measure(contender, isTransactional);
      say(`round ${round}: ${title}: ${JSON.stringify(measured)}`);
      medians.add(title, measured);
    }
  }
}
medians.print(values);
