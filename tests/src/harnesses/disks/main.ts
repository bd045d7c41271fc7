// npm run verify -- disks
//
// Damages the files of one of three real brokers: every kind of file with every fault, after a clean
// stop and after a kill of all. Nothing acknowledged may be lost, and the replicas must end equal.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { silentLogger } from "@millrace/runtime";
import { defineQueue, Millrace } from "millrace";
import { commandOptions } from "../../support/command/options.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { ClusterProcesses } from "../../support/process/cluster-processes.js";
import { until } from "../../support/process/until.js";
import {
  copyFiles,
  faults,
  filesOfDirectory,
  filesOfPartitions,
  partitionFiles,
} from "./file-faults.js";

const VICTIM = 1;
const BROKERS = [0, 1, 2];
const PARTITIONS = partitionFiles.map((_, index) => index);
const POLL = { pollMs: 250, timeoutMs: 180_000 };
const mails = defineQueue<string>("mails");

const targets = { partitions: filesOfPartitions, directory: filesOfDirectory };
const signals = { stop: "SIGTERM", kill: "SIGKILL" } as const;

const about = "Damages the files of one of three real brokers, and checks that nothing is lost.";
const values = commandOptions("disks", about, {
  only: { kind: "list", of: Object.keys(faults), help: "some faults alone" },
});

const root = scratchFolder("disks");
const directoryOf = (index: number): string => join(root, `broker-${index + 1}`);
const oldCopy = join(root, "old");
// A busy machine must not take a sound replica out of the ISR.
const settings = ["broker.session.timeout.ms=6000", "replica.lag.time.max.ms=15000"];
const cluster = await ClusterProcesses.start({
  brokers: BROKERS.length,
  directory: root,
  arguments: settings.flatMap((setting) => ["--set", setting]),
});
const client = new Millrace({ bootstrap: [...cluster.urls], logger: silentLogger });
const admin = client.admin();
const producer = client.producer();
const acknowledged = new Set<string>();
const found = new Set<string | null>();
let committedOffset = 0;

async function write(): Promise<void> {
  for (let round = 0; round < 4; round++) {
    const value = (name: string): string => `${name} ${acknowledged.size} ${"x".repeat(600)}`;
    const records = PARTITIONS.flatMap((partition) =>
      ["orders", "prices"].map((topic) => {
        const text = value(`${topic}-${partition}`);
        return { topic, partition, key: text, value: text };
      }),
    );
    const job = value("job");
    await Promise.all([producer.send(records), client.queue(mails).add(job)]);
    for (const text of [job, ...records.map((record) => record.value)]) {
      acknowledged.add(text);
    }
  }
  const offset = committedOffset + 1;
  await admin.alterGroupOffsets("billing", [{ topic: "orders", partition: 0, offset }]);
  committedOffset = offset;
}

async function untilHealthy(): Promise<void> {
  let last = "no response";
  const isHealthy = async (): Promise<boolean> => {
    const probes = cluster.urls.map((url) => fetch(`${url.replace("ws:", "http:")}/caughtupz`));
    const { problems } = await admin.describeCluster();
    const problem = problems.find(({ severity }) => severity !== "notice");
    last = problem?.message ?? "a broker is not ready";
    return problem === undefined && (await Promise.all(probes)).every(({ ok }) => ok);
  };
  await until("health", isHealthy, POLL).catch(() => {
    throw new Error(`the cluster does not heal: ${last}`);
  });
}

async function checkAll(): Promise<void> {
  const stored = new Set<string | null>();
  await using consumer = client.consumer({ topics: ["orders", "prices"], from: "earliest" });
  for await (const record of consumer.records({ until: "end" })) {
    stored.add(record.text());
  }
  const done = new AbortController();
  const working = client
    .queue(mails)
    .work(({ data }) => void found.add(data), { signal: done.signal });
  const isComplete = (): boolean =>
    [...acknowledged].every((it) => stored.has(it) || found.has(it));
  await until("every acknowledged record and job", isComplete, { timeoutMs: 60_000 });
  done.abort();
  await working;
  const [committed] = await admin.listGroupOffsets("billing");
  if (committed?.offset !== committedOffset) {
    throw new Error(
      `the group's offset is ${committed?.offset}, and ${committedOffset} was committed`,
    );
  }
}

/** Copies the victim's directory at one moment, writes further records, and stops all brokers. */
async function prepare(signal: NodeJS.Signals): Promise<void> {
  const { pid } = cluster.broker(VICTIM);
  process.kill(pid, "SIGSTOP");
  copyFiles(directoryOf(VICTIM), oldCopy);
  process.kill(pid, "SIGCONT");
  await write();
  await untilHealthy();
  await Promise.all(BROKERS.map((index) => cluster.broker(index).kill(signal)));
}

async function runCase(name: string, signal: NodeJS.Signals, damage: () => void): Promise<void> {
  await prepare(signal);
  damage();
  await Promise.all(BROKERS.map((index) => cluster.start(index)));
  await untilHealthy();
  await write();
  await checkAll();
  console.log(`${name}: all ${acknowledged.size} records and jobs are there`);
}

function segmentsOf(index: number, partition: number): Buffer {
  const folder = join(directoryOf(index), `orders-${partition}`);
  const names = readdirSync(folder).filter((name) => name.endsWith(".log"));
  return Buffer.concat(names.sort().map((name) => readFileSync(join(folder, name))));
}

/** A file may go while it is read, because the verification lets a damaged replica start again. */
function areEqual(): boolean {
  try {
    return PARTITIONS.every((partition) =>
      BROKERS.every((index) => segmentsOf(index, partition).equals(segmentsOf(0, partition))),
    );
  } catch {
    return false;
  }
}

const config = { "segment.bytes": 16_384 };
const partitions = PARTITIONS.length;
await untilHealthy();
await admin.createTopic("orders", { partitions, config });
await admin.createTopic("prices", {
  partitions,
  config: { ...config, "cleanup.policy": "compact" },
});
await write();
await write();
for (const [stop, signal] of Object.entries(signals)) {
  for (const fault of (values.only ?? Object.keys(faults)) as (keyof typeof faults)[]) {
    for (const [target, filesOf] of Object.entries(targets)) {
      await runCase(`${fault} files of the ${target} after a ${stop}`, signal, () => {
        for (const file of filesOf(directoryOf(VICTIM))) {
          faults[fault]({ path: join(directoryOf(VICTIM), file), oldPath: join(oldCopy, file) });
        }
      });
    }
  }
  await runCase(`an old directory after a ${stop}`, signal, () =>
    copyFiles(oldCopy, directoryOf(VICTIM)),
  );
}
await until("equal replicas", areEqual, POLL);
console.log("the replicas are equal");
await client.close();
await cluster.killAll();
