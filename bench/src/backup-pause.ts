// node bench/dist/backup-pause.js
//
// Measures how long the cut of a backup holds acknowledgements back on three brokers. A writer for
// each broker awaits one record after the other, and a sample is the longest wait of any of them
// during one backup. That includes the backup's other work, so it is an upper bound of the pause.
// Then one broker is frozen, to show the longest wait of the two others' writers.

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { silentLogger } from "@millrace/runtime";
import { ClusterProcesses } from "@millrace/tests/cluster-processes";
import { scratchFolder } from "@millrace/tests/scratch";
import { median } from "@millrace/tests/statistics";
import { Millrace } from "millrace";

const SAMPLES = 41;

const folder = scratchFolder("pause");
const settings = ["--set", `remote.storage.url=${pathToFileURL(join(folder, "store")).href}`];
const directory = join(folder, "cluster");
const cluster = await ClusterProcesses.start({ brokers: 3, directory, arguments: settings });
const client = new Millrace({ bootstrap: cluster.urls, logger: silentLogger });
const admin = client.admin();

/** Returns the longest wait for an acknowledgement of these partitions while `work` runs. */
async function longestWaitMs(
  { partitions, topic }: { readonly topic: string; readonly partitions: readonly number[] },
  work: () => Promise<unknown>,
): Promise<number> {
  let isOver = false;
  let longestMs = 0;
  const writers = partitions.map(async (partition) => {
    await using producer = client.producer();
    await producer.send({ topic, partition, value: "first" });
    while (!isOver) {
      const sentMs = performance.now();
      await producer.send({ topic, partition, value: "next" });
      longestMs = Math.max(longestMs, performance.now() - sentMs);
    }
  });
  await sleep(50);
  await work();
  isOver = true;
  await Promise.all(writers);
  return longestMs;
}

function report(name: string, samples: number[]): void {
  console.log(
    `${name}: median ${median(samples).toFixed(1)} ms, at most ${Math.max(...samples).toFixed(1)} ms`,
  );
}

await admin.createTopic("replicated", { partitions: 48, replicationFactor: 3 });
await admin.createTopic("single", { partitions: 3, replicationFactor: 1 });
const all = { topic: "replicated", partitions: [0, 1, 2] };
const [plain, cut]: [number[], number[]] = [[], []];
for (let sample = 0; sample < SAMPLES; sample++) {
  plain.push(await longestWaitMs(all, () => sleep(300)));
  cut.push(await longestWaitMs(all, () => admin.backups.create()));
}
report("longest wait in 300 ms without a backup", plain);
report("longest wait during a backup", cut);

const { controllerId } = await admin.describeCluster();
const { partitions } = await admin.describeTopic("single");
const frozenId = partitions.find(({ leaderId }) => leaderId !== controllerId)?.leaderId ?? -1;
const others = partitions.filter(({ leaderId }) => leaderId !== frozenId);
const frozen = cluster.broker(cluster.indexOf(frozenId));
const atController = new Millrace({
  bootstrap: cluster.broker(cluster.indexOf(controllerId)).url,
  logger: silentLogger,
});
const waitMs = await longestWaitMs(
  { topic: "single", partitions: others.map(({ partition }) => partition) },
  async () => {
    process.kill(frozen.pid, "SIGSTOP");
    // The backup lacks the frozen broker's partition, so it fails after its last cut.
    await atController
      .admin()
      .backups.create()
      .catch(() => undefined);
  },
);
console.log(`longest wait of the other brokers beside a frozen one: ${waitMs.toFixed(1)} ms`);
await cluster.killAll();
await Promise.all([client, atController].map((each) => each.close({ timeoutMs: 0 })));
