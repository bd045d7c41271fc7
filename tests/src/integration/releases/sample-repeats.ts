// The samples' data of `metadata.version` 17, and the other marks of safe repeats that its release
// began to store: the append ids of a transaction, and the retry of a failed job.

import type { Millrace } from "millrace";
import type { SampleCluster } from "./sample-cluster.js";

const TOPIC = "ledgers";
const QUEUE = "exports";
const JOB_IDS = ["retried", "failed twice", "left"];

/** Resolves to whether the transfer was stored before. */
async function transfer(client: Millrace): Promise<boolean | undefined> {
  const { duplicate } = await client.transaction((tx) => {
    for (const key of ["sender", "receiver"]) {
      tx.append(client.key(TOPIC, key), { value: "10" }, { expect: "any", appendId: "transfer-1" });
    }
    return tx;
  });
  return duplicate;
}

const queueOf = ({ code }: SampleCluster, client: Millrace) =>
  client.queue(code.sdk.defineQueue(QUEUE, { retry: { attempts: 1 } }));

export async function writeRepeats(cluster: SampleCluster, client: Millrace): Promise<void> {
  const { clock } = cluster.clientRuntime;
  const config = { "key.index": "true", "retention.ms": "-1" };
  await client.admin().createTopic(TOPIC, { config });
  await transfer(client);

  const queue = queueOf(cluster, client);
  const worker = queue.worker();
  let isMended = false;
  const running = worker.run((job) => {
    if (!isMended || job.id !== "retried") {
      // The stack would put the paths of this machine into the sample.
      throw Object.assign(new Error("the export failed"), { stack: "" });
    }
  });
  for (const id of JOB_IDS) {
    await queue.add("rows", { id });
  }
  await clock.sleep(10_000);
  isMended = true;
  await queue.retry("retried");
  await queue.retry("failed twice");
  await clock.sleep(5_000);
  await worker.close();
  await running;
  await queue.add("waiting");
  await client.producer().send({ topic: TOPIC, key: "sender", value: "plain" });
}

export async function repeatFacts(cluster: SampleCluster, client: Millrace): Promise<object> {
  const queue = queueOf(cluster, client);
  const jobs: Record<string, string> = {};
  for (const id of JOB_IDS) {
    jobs[id] = (await queue.job(id)).state;
  }
  return { isTransferKnown: await transfer(client), jobs, failed: (await queue.counts()).failed };
}
