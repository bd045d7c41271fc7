// The samples' data of `metadata.version` 18, and the rest that its release began to store: ranked
// and unique jobs, a result's attempt, the time of an offset's first commit, the schedule of tombstones,
// and a checkpoint from which the leader of delayed records loads.

import type { Millrace } from "millrace";
import { ADMIN, DATA_DIRECTORY, type Files, type SampleCluster } from "./sample-cluster.js";

const QUEUE = "thumbnails";
/** The ranked jobs fill more than one page. */
const JOB_COUNT = 300;
/** The leader of delayed records writes a checkpoint this long after it has finished one. */
const CHECKPOINT_MS = 300_000;
const STANDING_GROUP = "standing";

const queueOf = ({ code: { sdk } }: SampleCluster, client: Millrace) =>
  client.queue(sdk.defineQueue(QUEUE, { prioritized: true, result: sdk.text() }));

/** Runs this many jobs, and returns their ids in the order of their starts. */
async function runJobs(cluster: SampleCluster, client: Millrace, count: number): Promise<string[]> {
  const worker = queueOf(cluster, client).worker();
  const started: string[] = [];
  await worker.run(async ({ jobId }) => {
    if (started.push(jobId) === count) {
      void worker.close();
    }
    await cluster.clientRuntime.clock.sleep(20);
    return "small.png";
  });
  await worker.close();
  return started;
}

export async function writePriorities(cluster: SampleCluster, client: Millrace): Promise<void> {
  const queue = queueOf(cluster, client);
  await queue.add("", { id: "unique", unique: true, priority: 1_000 });
  await queue.add("", { id: "delayed", unique: true, priority: 7, delayMs: "1d" });
  await Promise.all(
    Array.from({ length: JOB_COUNT }, (_, index) => JOB_COUNT - 1 - index).map((priority) =>
      queue.add("", { id: `rank-${priority}`, priority }),
    ),
  );
  // The broker ranks all jobs before the first one starts.
  await runJobs(cluster, client, 1);

  for (const metadata of ["first", "repeated"]) {
    const offset = { topic: "segments", partition: 0, offset: 3, metadata };
    await client.admin().alterGroupOffsets(STANDING_GROUP, [offset]);
    await cluster.clientRuntime.clock.sleep(2_000);
  }
  await cluster.clientRuntime.clock.sleep(CHECKPOINT_MS);
  await queue.add("", { id: "after the checkpoint", delayMs: "1d" });
}

async function firstCommitTime(cluster: SampleCluster): Promise<number | undefined> {
  const core = cluster.protocolClient(ADMIN);
  const found = await core.request("any", "findCoordinator", { groupIds: [STANDING_GROUP] });
  const { body } = await core.request(
    { nodeId: found.body.coordinators[0]?.nodeId ?? 0 },
    "offsetFetch",
    {
      groupId: STANDING_GROUP,
      partitions: null,
      withProgress: false,
      withStandstills: true,
    },
  );
  await core.close();
  return body.standstills?.[0]?.sinceMs;
}

export async function priorityFacts(cluster: SampleCluster, client: Millrace): Promise<object> {
  const queue = queueOf(cluster, client);
  const { prioritized } = await client.admin().queues.settings(QUEUE);
  const uniqueJobs: Record<string, string> = {};
  for (const id of ["unique", "delayed"]) {
    const { priority, state } = Object(await queue.job(id));
    const { duplicate } = await queue.add("", { id, unique: true });
    uniqueJobs[id] = `${state}, priority ${priority}, holds its id: ${duplicate}`;
  }
  const { attempts, finishedAt, startedAt } = Object(await queue.job("rank-0"));
  return {
    prioritized,
    uniqueJobs,
    waiting: (await queue.counts()).waiting,
    done: { attempts, startedAt, finishedAt },
    firstCommittedAtMs: await firstCommitTime(cluster),
  };
}

/** Runs the ranked jobs that a sample has left, and returns those that start out of turn. */
export async function jobsOutOfTurn(cluster: SampleCluster, client: Millrace): Promise<string[]> {
  const started = await runJobs(cluster, client, 50);
  return started.filter((id, index) => id !== `rank-${index + 1}`);
}

export function demandCheckpoints(files: Files): void {
  const path = `${DATA_DIRECTORY}/compacted-0/tombstone-removal-checkpoint`;
  if (!(path in files)) {
    throw new Error(`cannot write the sample: ${path} is missing`);
  }
  const hasReplayPlan = Object.entries(files).some(
    ([name, content]) =>
      name.startsWith(`${DATA_DIRECTORY}/__millrace_scheduled-`) &&
      Buffer.from(content ?? "", "base64").includes("replay"),
  );
  if (!hasReplayPlan) {
    throw new Error("cannot write the sample: the delayed records have no checkpoint to load from");
  }
}
