// The samples' data about retention, replicas and logins that came with `metadata.version` 20: a hold
// that has ended, one that fills a disk, a definition's retention, a deleted queue, a topic with one
// replica, and a token that ends with a password.

import assert from "node:assert/strict";
import type { Millrace, MillraceError } from "millrace";
import { ADMIN, DATA_DIRECTORY, type Files, type SampleCluster } from "./sample-cluster.js";

const UNREAD_TOPIC = "unread";
const IDLE_GROUP = "forgotten";
const STUCK_QUEUE = "stuck";
const DELETED_QUEUE = "retired";
const USER = "billing";
const DAY_MS = 86_400_000;
/** The stuck jobs take more than 85 % of a disk that has only `FREE_BYTES` beside them. */
const STUCK_JOBS: readonly string[] = Array(30).fill("x".repeat(100_000));
const FREE_BYTES = 400_000;

const stuckQueue = ({ code: { sdk } }: SampleCluster, client: Millrace, retentionMs = "1m") =>
  client.queue(sdk.defineQueue(STUCK_QUEUE, { retentionMs }));

const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "success",
    ({ code }: MillraceError) => code,
  );

/** A group holds records only while the cluster has no `log.retention.ms`, so this comes before that. */
export async function writeHolds(cluster: SampleCluster, client: Millrace): Promise<void> {
  const { clock } = cluster.clientRuntime;
  const admin = client.admin();
  const producer = client.producer();
  const topic = UNREAD_TOPIC;
  await Promise.all(STUCK_JOBS.map((data) => stuckQueue(cluster, client).add(data)));

  // A record that arrives in a topic without a retention is as old as its timestamp.
  await admin.createTopic(topic, { config: { "retention.ms": "-1" } });
  await admin.alterGroupOffsets(IDLE_GROUP, [{ topic, partition: 0, offset: 0 }]);
  await producer.send({ topic, value: "missed", timestamp: clock.nowMs() - 50 * DAY_MS });
  await admin.alterConfig({ topic }, { delete: ["retention.ms"] });
  await clock.sleep(15_000);
  await producer.send({ topic, value: "new" });

  const retired = client.queue(cluster.code.sdk.defineQueue(DELETED_QUEUE));
  await retired.add("left");
  await retired.ready();
  await admin.deleteGroup(DELETED_QUEUE, { keepTopic: true });

  await admin.createTopic("unreplicated", { replicationFactor: 1 });
  await producer.send({ topic: "unreplicated", value: "the only copy" });
}

/** Leaves the disks nearly full, so this comes last. */
export async function writeRefusal(cluster: SampleCluster): Promise<void> {
  const client = cluster.client(ADMIN);
  await client.admin().tokens.create({ owner: USER, endsWithPassword: true });
  for (const { disk } of cluster.machines) {
    disk.setCapacity(disk.usedBytes + FREE_BYTES);
  }
  await cluster.clientRuntime.clock.sleep(15_000);
  assert.equal(await outcomeOf(stuckQueue(cluster, client).add("refused")), "POLICY_VIOLATION");
  await client.close();
}

export async function holdFacts(cluster: SampleCluster, client: Millrace): Promise<object> {
  const consumer = client.consumer({ group: IDLE_GROUP, topics: UNREAD_TOPIC });
  const nextRun = await outcomeOf(consumer.runBatches(() => {}, { until: "end" }));
  await consumer.close();
  const { hold } = (await client.admin().describeTopic(STUCK_QUEUE)).partitions[0] ?? {};
  const { waiting } = await stuckQueue(cluster, client).counts({ states: ["waiting"] });
  return {
    runAfterEndedHold: nextRun,
    stuckQueue: { waiting, hold: `${hold?.kind} of ${hold?.holder} from ${hold?.offset}` },
  };
}

/** No client can read these tables, and a broker builds the file again. */
export function demandHoldData(directories: readonly Files[]): void {
  const files = directories.flatMap((each) => Object.entries(each));
  const contents = files.map(([, content]) => Buffer.from(content ?? "", "base64"));
  const names = ["wanted-replicas:", "defined-retention:", "hold-refusals", "isDeleted"];
  const missing = names.filter((name) => !contents.some((bytes) => bytes.includes(name)));
  if (directories.length > 1 && !files.some(([path]) => path === `${DATA_DIRECTORY}/only-copies`)) {
    missing.push("only-copies");
  }
  if (missing.length > 0) {
    throw new Error(`cannot write the sample: it lacks ${missing.join(", ")}`);
  }
}

/** Makes the changes whose outcome depends on the stored rows. The disks have room again. */
export async function changeHolds(cluster: SampleCluster, client: Millrace): Promise<object> {
  const admin = client.admin();
  const queue = stuckQueue(cluster, client, "1d");
  await queue.ready();
  const { entries } = await admin.describeConfig({ topic: queue.name }, { keys: ["retention.ms"] });
  const tokenCount = async () =>
    (await admin.tokens.list()).filter(({ owner }) => owner === USER).length;
  const tokensBefore = await tokenCount();
  await admin.users.setPassword(USER, "a-third-password");
  return {
    add: await outcomeOf(queue.add("accepted")),
    retentionMs: entries[0]?.value,
    tokens: [tokensBefore, await tokenCount()],
  };
}
