// node bench/dist/security.js [--seconds 2] [--turns 10] [--cli MAIN]
//
// What security costs: a broker's CPU for each record, one at a time and many at once, how long one takes, and how many there are in a
// second. One broker, and a client for each way to it: plain, over TLS, and over TLS with access rules enforced, of which the user has 100.
// They take turns. Prints medians, judges nothing. Linux.

import { parseArgs } from "node:util";
import { cpuSeconds } from "@millrace/tests/proc";
import { median } from "@millrace/tests/statistics";
import type { Millrace } from "millrace";
import { Latencies, timeOneByOne } from "./latencies.js";
import { startSecureBroker } from "./secure-broker.js";

const { values } = parseArgs({
  options: {
    seconds: { type: "string", default: "2" },
    turns: { type: "string", default: "10" },
    cli: { type: "string" },
  },
});
const sliceMs = Number(values.seconds) * 1_000;
const TOPIC = "load";
const BATCH = Array.from({ length: 1_000 }, () => ({ topic: TOPIC, value: "v".repeat(100) }));
const BATCHES_AT_ONCE = 8;

const secure = await startSecureBroker(values.cli);
await using broker = secure.process;
await using administrator = secure.connect();
const admin = administrator.admin();
await admin.createTopic(TOPIC, { partitions: 1, config: { flush: "os", "retention.bytes": 1e8 } });
await admin.acls.add(
  Array.from({ length: 100 }, (_, index) => ({
    principal: "load",
    effect: "allow" as const,
    operation: index % 2 === 0 ? ("read" as const) : ("write" as const),
    resourceType: "topic" as const,
    patternType: index < 2 ? ("prefixed" as const) : ("literal" as const),
    name: index < 2 ? "lo" : `other-${index}`,
  })),
);

interface Mode {
  readonly name: string;
  readonly client: Millrace;
  readonly hasRules: boolean;
  readonly single: number[];
  readonly p50: number[];
  readonly p99: number[];
  readonly bulk: number[];
  readonly own: number[];
  readonly rate: number[];
}

await using plain = secure.connect({ username: "load", isEncrypted: false });
await using encrypted = secure.connect({ username: "load" });
const mode = (name: string, client: Millrace, hasRules: boolean): Mode => ({
  name,
  client,
  hasRules,
  single: [],
  p50: [],
  p99: [],
  bulk: [],
  own: [],
  rate: [],
});
const modes = [
  mode("plain", plain, false),
  mode("TLS", encrypted, false),
  mode("TLS and access rules", encrypted, true),
];
const producers = new Map([plain, encrypted].map((client) => [client, client.producer()]));

/** In microseconds for each record: the broker's, and this process's. */
async function cpuOf(
  work: () => Promise<number>,
): Promise<{ broker: number; own: number; count: number }> {
  const [before, ownBefore] = [cpuSeconds([broker.pid]), process.cpuUsage()];
  const count = await work();
  const { system, user } = process.cpuUsage(ownBefore);
  const brokerSeconds = cpuSeconds([broker.pid]) - before;
  return { broker: (brokerSeconds * 1e6) / count, own: (system + user) / count, count };
}

async function slice({ client, hasRules, ...figures }: Mode, isKept: boolean): Promise<void> {
  const producer = producers.get(client);
  if (producer === undefined) {
    return;
  }
  await admin.acls.enforce(hasRules);
  const latencies = new Latencies();
  const single = await cpuOf(async () => {
    await timeOneByOne(latencies, sliceMs, () =>
      producer.send({ topic: TOPIC, value: "v".repeat(100) }),
    );
    return latencies.count;
  });
  const startMs = performance.now();
  const bulk = await cpuOf(async () => {
    let count = 0;
    const send = async (): Promise<void> => {
      while (performance.now() < startMs + sliceMs) {
        await producer.send(BATCH);
        count += BATCH.length;
      }
    };
    await Promise.all(Array.from({ length: BATCHES_AT_ONCE }, send));
    return count;
  });
  const seconds = (performance.now() - startMs) / 1_000;
  if (isKept) {
    const { p50Ms, p99Ms } = latencies.summary();
    figures.single.push(single.broker);
    figures.p50.push(p50Ms);
    figures.p99.push(p99Ms);
    figures.bulk.push(bulk.broker);
    figures.own.push(bulk.own);
    figures.rate.push(bulk.count / seconds);
  }
}

for (const one of modes) {
  await slice(one, false);
}
for (let turn = 0; turn < Number(values.turns); turn++) {
  for (const one of turn % 2 === 0 ? modes : modes.toReversed()) {
    await slice(one, true);
  }
}
console.log(
  "| | one at a time: broker CPU µs | p50 ms | p99 ms | many: broker CPU µs | client CPU µs | records/s |",
);
console.log("| --- | --- | --- | --- | --- | --- | --- |");
for (const { bulk, own, name, p50, p99, rate, single } of modes) {
  const figures = [
    median(single).toFixed(0),
    median(p50).toFixed(2),
    median(p99).toFixed(1),
    median(bulk).toFixed(2),
    median(own).toFixed(2),
    median(rate).toFixed(0),
  ];
  console.log(`| ${name} | ${figures.join(" | ")} |`);
}
