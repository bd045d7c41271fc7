// The samples' data of `metadata.version` 19, and the rest that its release began to store about
// jobs: a queue that keeps unfinished jobs, a unique schedule, the marks of superseded letters, the
// first record of a retried job, and the saved index of delayed records.

import type { Millrace } from "millrace";
import { DATA_DIRECTORY, type Files, type SampleCluster } from "./sample-cluster.js";

const QUEUE = "prices";
const SCHEDULE = "refresh";

const queueOf = ({ code: { sdk } }: SampleCluster, client: Millrace) =>
  client.queue(sdk.defineQueue(QUEUE, { keepUnfinished: true, retry: { attempts: 1 } }));

export async function writeUnfinished(cluster: SampleCluster, client: Millrace): Promise<void> {
  const { clock } = cluster.clientRuntime;
  const queue = queueOf(cluster, client);
  const worker = queue.worker();
  const running = worker.run((job) => {
    if (job.data === "old") {
      // The stack would put the paths of this machine into the sample.
      throw Object.assign(new Error("the price is wrong"), { stack: "" });
    }
  });
  await queue.add("old", { id: "superseded", unique: true });
  await queue.add("old", { id: "retried" });
  await clock.sleep(10_000);
  await queue.add("new", { id: "superseded", unique: true });
  await clock.sleep(5_000);
  await queue.retryFailed();
  await clock.sleep(5_000);
  await worker.close();
  await running;
  await queue.schedule(SCHEDULE, { everyMs: "1d", unique: true, immediately: true }, "run");
  await clock.sleep(5_000);
  await queue.add("waiting");
}

export async function unfinishedFacts(cluster: SampleCluster, client: Millrace): Promise<object> {
  const queue = queueOf(cluster, client);
  const admin = client.admin();
  const { keepUnfinished } = await admin.queues.settings(QUEUE);
  const { schedules } = await queue.schedules();
  const { open } = await client.deadLetters(`${QUEUE}-dead`);
  const marks = await admin.listGroupOffsets(`millrace-dead-letters-${QUEUE}-dead~superseded`);
  return {
    keepUnfinished,
    schedules: schedules.map(({ id, unique }) => `${id}, unique: ${unique}`),
    uniqueRun: (await queue.job(`${QUEUE}:${SCHEDULE}`)).state,
    firstRecords: open.map(({ record }) => record.header("__dlq.replay.first") ?? "its own"),
    supersededUpTo: marks.map(({ offset }) => offset),
  };
}

export function demandScheduleIndex(files: Files): void {
  if (!Object.keys(files).some((path) => path.endsWith("/manifest.schedule-index"))) {
    throw new Error(`cannot write the sample: ${DATA_DIRECTORY} has no index of delayed records`);
  }
}
