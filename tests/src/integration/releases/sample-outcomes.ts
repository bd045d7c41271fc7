// The samples' data of `metadata.version` 15, and the other outcomes that its release began to store:
// a queue's object, the receipts of delayed jobs, an empty result, and a replay for one group.

import type { Millrace } from "millrace";
import { ADMIN, type SampleCluster } from "./sample-cluster.js";

const FAILING_QUEUE = "imports";
/** Every second job fails, which gives more than the 128 runs that fit without pages. */
const JOB_COUNT = 300;
const DEFINED_QUEUE = "cleanups";
const REUSED_IDS = ["removed later", "repeated later"];
export const REWOUND_GROUP = "auditors";

/** Returns the queue, whose validator of results takes anything, and so also nothing. */
function definedQueue({ code }: SampleCluster, client: Millrace) {
  const result = {
    "~standard": { version: 1, vendor: "sample", validate: (value: unknown) => ({ value }) },
  } as const;
  return client.queue(code.sdk.defineQueue(DEFINED_QUEUE, { result }));
}

/** These jobs get no dead letters, so only the queue's own state knows that they have failed. */
async function writeFailures(cluster: SampleCluster, client: Millrace): Promise<void> {
  const topic = FAILING_QUEUE;
  await client.admin().createTopic(topic);
  await client.producer().send(Array.from({ length: JOB_COUNT }, () => ({ topic, value: "row" })));
  const worker = client.consumer({ group: FAILING_QUEUE, topics: topic, mode: "queue" });
  const running = worker.run((record) => (record.offset % 2 === 0 ? record.reject() : undefined));
  await cluster.clientRuntime.clock.sleep(15_000);
  await worker.close();
  await running;
}

/** Finishes jobs with empty results, and then uses their ids for delayed jobs that never run. */
async function writeReusedIds(cluster: SampleCluster, client: Millrace): Promise<void> {
  const queue = definedQueue(cluster, client);
  const worker = queue.worker();
  const running = worker.run(() => undefined);
  for (const id of REUSED_IDS) {
    await queue.add("first", { id });
    await queue.result(id);
  }
  await worker.close();
  await running;
  await queue.add("second", { id: "removed later", delayMs: "30d" });
  await queue.remove("removed later");
  await queue.add("second", { id: "repeated later", delayMs: 100 });
}

/** Leaves a sealed replay, and its group moved back before the end of its first pass. */
async function writeReplay(
  cluster: SampleCluster,
  client: Millrace,
  deadLetters: string,
): Promise<void> {
  const topic = "replays";
  const { originalOf } = cluster.code.sdk;
  const { open } = await client.deadLetters(deadLetters);
  await client.admin().createTopic(topic);
  await client
    .producer()
    .send([
      ...open.map((letter) => originalOf(letter, topic, { group: REWOUND_GROUP })),
      { topic, value: "plain" },
    ]);
  const member = client.consumer({ group: REWOUND_GROUP, topics: topic, from: "earliest" });
  const running = member.run(() => undefined);
  await cluster.clientRuntime.clock.sleep(15_000);
  await member.close();
  await running;
  await client.admin().alterGroupOffsets(REWOUND_GROUP, [{ topic, partition: 0, offset: 0 }]);
}

/** @param deadLetters a topic with open dead letters */
export async function writeOutcomes(
  cluster: SampleCluster,
  client: Millrace,
  deadLetters: string,
): Promise<void> {
  await writeFailures(cluster, client);
  await writeReusedIds(cluster, client);
  await writeReplay(cluster, client, deadLetters);
}

export async function outcomeFacts(cluster: SampleCluster, client: Millrace): Promise<object> {
  const { queues } = client.admin();
  const jobs: Record<string, string> = {};
  for (const offset of [0, 1, JOB_COUNT - 2, JOB_COUNT - 1]) {
    const position = { topic: FAILING_QUEUE, partition: 0, offset };
    jobs[offset] = (await queues.job(FAILING_QUEUE, position)).state;
  }
  for (const jobId of REUSED_IDS) {
    jobs[jobId] = (await queues.job(DEFINED_QUEUE, { topic: DEFINED_QUEUE, jobId })).state;
  }
  const queue = definedQueue(cluster, client);
  const emptyResult = typeof (await queue.result("repeated later"));
  const core = cluster.protocolClient(ADMIN);
  const { body } = await core.request("any", "describeQueueSettings", {
    groupId: DEFINED_QUEUE,
    catchesUp: true,
  });
  await core.close();
  return { jobs, emptyResult, createdTopics: body.createdTopics?.toSorted() };
}
