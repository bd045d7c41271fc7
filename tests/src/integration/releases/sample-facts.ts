// Reads everything that a sample stores, through clients, as plain data. The release that wrote a
// sample and today's code both run this, and must see the same.

import { createHash } from "node:crypto";
import type { Admin, Millrace } from "millrace";
import { ADMIN, type SampleCluster } from "./sample-cluster.js";
import { holdFacts } from "./sample-holds.js";
import { keyFacts } from "./sample-keys.js";
import { lossFacts } from "./sample-losses.js";
import { outcomeFacts, REWOUND_GROUP } from "./sample-outcomes.js";
import { priorityFacts } from "./sample-priorities.js";
import { repeatFacts } from "./sample-repeats.js";
import { stepFacts } from "./sample-steps.js";
import { streamFacts } from "./sample-streams.js";
import { unfinishedFacts } from "./sample-unfinished.js";

const SCOPES = [
  "topics",
  "groups",
  "everything",
  "queues",
  "jobs",
  "parking",
  "control",
  "keys",
  "repeats",
  "priorities",
  "unfinished",
  "steps",
] as const;

/**
 * Each scope includes the earlier ones. `everything` adds transactions and users, and `queues` adds
 * queues, delayed records and schemas. `jobs` adds record ids, schedules, the control of queues,
 * cluster settings and pins. `parking` adds the data of `metadata.version` 13: parked jobs, a
 * replacement and a setting of groups. `control` adds that of version 14: removed jobs, limits of
 * running jobs, and results. `keys` adds that of versions 15 and 16: see sample-outcomes.ts and sample-keys.ts.
 * `repeats` adds that of version 17: see sample-repeats.ts. `priorities` adds that of version 18: see sample-priorities.ts.
 * `unfinished` adds that of version 19: see sample-unfinished.ts and sample-losses.ts.
 * `steps` adds that of version 20: see sample-steps.ts, sample-holds.ts and sample-streams.ts.
 */
export type Scope = (typeof SCOPES)[number];

export const covers = (scope: Scope, part: Scope): boolean =>
  SCOPES.indexOf(scope) >= SCOPES.indexOf(part);
export const hasUsers = (scope: Scope): boolean => covers(scope, "everything");
export const loginOf = (scope: Scope): typeof ADMIN | undefined =>
  hasUsers(scope) ? ADMIN : undefined;

export const GROUPS = ["billing", "workers"] as const;
export const QUEUE = "packers";
export const DEAD_LETTERS = "jobs-dead";
export const PAUSED_QUEUE = "mailers";
export const TOPIC_WITH_IDS = "emails";
export const FULL_QUEUE = "webhooks";
export const LIMITED_QUEUE = "reports";
/** More than the places of a queue's partition. */
export const POSTPONED_JOBS = 3_600;

async function partitionFacts(
  client: Millrace,
  topic: string,
  partition: number,
  start: number,
  end: number,
) {
  const hash = createHash("sha256");
  let count = 0;
  if (start < end) {
    const consumer = client.consumer({ partitions: [{ topic, partition, offset: start }] });
    const records = consumer.records({ until: "end" });
    for await (const { offset, timestamp, key, value, headers } of records) {
      const hex = (bytes: Uint8Array | null): string | null =>
        bytes && Buffer.from(bytes).toString("hex");
      const headerList = headers.map((header) => [header.key, hex(header.value)]);
      hash.update(JSON.stringify([offset, timestamp, hex(key), hex(value), headerList]));
      count += 1;
    }
    await consumer.close();
  }
  return `offsets ${start} to ${end}, ${count} records, sha256 ${hash.digest("hex").slice(0, 16)}`;
}

async function topicFacts(client: Millrace, admin: Admin, name: string) {
  const { topicId, partitions } = await admin.describeTopic(name);
  const [starts, ends] = [
    await admin.listOffsets(name, "earliest"),
    await admin.listOffsets(name, "latest"),
  ];
  const records: string[] = [];
  for (const { partition, offset } of starts) {
    records.push(
      await partitionFacts(client, name, partition, offset ?? 0, ends[partition]?.offset ?? 0),
    );
  }
  const config = (await admin.describeConfig({ topic: name })).entries.filter(
    ({ source }) => source === "topic",
  );
  return {
    topicId,
    replicas: partitions.map(({ replicas }) => replicas.join()),
    config: config.map((entry) => `${entry.key}=${entry.value}`).sort(),
    records,
  };
}

async function groupFacts(cluster: SampleCluster, admin: Admin, scope: Scope) {
  const core = cluster.protocolClient(loginOf(scope));
  const groups: Record<string, unknown> = {};
  const groupIds = [
    ...GROUPS,
    ...(covers(scope, "queues") ? [QUEUE] : []),
    ...(covers(scope, "keys") ? [REWOUND_GROUP] : []),
  ];
  for (const groupId of groupIds) {
    const offsets = await admin.listGroupOffsets(groupId);
    // The retry state is the `progress` of an offset, which only members ask for.
    const found = await core.request("any", "findCoordinator", { groupIds: [groupId] });
    const coordinator = { nodeId: found.body.coordinators[0]?.nodeId ?? 0 };
    const { body } = await core.request(coordinator, "offsetFetch", {
      groupId,
      partitions: null,
      withProgress: true,
    });
    groups[groupId] = {
      offsets: offsets
        .map((each) => `${each.topic}-${each.partition} at ${each.offset}, ${each.metadata}`)
        .sort(),
      progress: body.partitions.flatMap(({ progress }) =>
        progress === null ? [] : Buffer.from(progress).toString("hex"),
      ),
    };
  }
  await core.close();
  return groups;
}

async function jobFacts(admin: Admin) {
  const jobs: Record<string, string> = {};
  for (const recordId of ["accepted", "rejected", "delivered", "held", "moved", "cancelled"]) {
    const name = { topic: TOPIC_WITH_IDS, recordId };
    const { state } = await admin.queues.job(PAUSED_QUEUE, name);
    const offset = (await admin.findRecord(name))?.offset ?? "none";
    const dueTime = (await admin.scheduled.get(name))?.deliverAt ?? "none";
    jobs[recordId] = `${state}, offset ${offset}, due time ${dueTime}`;
  }
  const { paused, rateLimit } = await admin.queues.settings(PAUSED_QUEUE);
  const schedules = (await admin.schedules.list()).map(
    ({ cron, everyMs, id, nextAt, timeZone, topic }) =>
      `${id} to ${topic}, ${everyMs ?? `${cron} in ${timeZone}`}, next at ${nextAt}`,
  );
  return {
    jobs,
    queueSettings: { paused, max: rateLimit?.max, perMs: rateLimit?.perMs },
    schedules: schedules.sort(),
  };
}

async function settingFacts(admin: Admin) {
  const { entries } = await admin.describeConfig({ broker: 0 });
  const { mode, pinned } = await admin.describeBalance();
  return {
    settings: entries
      .filter(({ source }) => source === "cluster" || source === "node")
      .map(({ key, source, value }) => `${source} ${key}=${value}`)
      .sort(),
    balancer: {
      mode,
      pinned: pinned.map(({ partitions, topic }) => `${topic} ${partitions.join()}`),
    },
  };
}

async function parkingFacts(admin: Admin) {
  const jobs: string[] = [];
  for (const offset of [0, 1, POSTPONED_JOBS - 1, POSTPONED_JOBS]) {
    const job = await admin.queues.job(FULL_QUEUE, { topic: FULL_QUEUE, partition: 0, offset });
    jobs.push(`${offset} ${job.state}, attempts ${"attempts" in job ? job.attempts : "none"}`);
  }
  const [queue] = await admin.describeQueue(FULL_QUEUE);
  const replacement = await admin.scheduled.get({ topic: FULL_QUEUE, recordId: "debounced" });
  return {
    metadataVersion: (await admin.quorum.upgrade({ validateOnly: true })).from,
    fullQueue: { jobs, delayed: queue?.delayed, waiting: queue?.waiting, isFull: queue?.isFull },
    replacement: Buffer.from(replacement?.value ?? []).toString(),
  };
}

async function controlFacts(admin: Admin) {
  const jobs: Record<string, string> = {};
  for (const jobId of [
    "done",
    "failed",
    "removed",
    "removed while delayed",
    "waiting",
    "debounced",
  ]) {
    const name = { topic: LIMITED_QUEUE, jobId };
    const { state } = await admin.queues.job(LIMITED_QUEUE, name);
    const result = state === "done" ? await admin.queues.result(LIMITED_QUEUE, name) : undefined;
    jobs[jobId] = `${state}, result ${result ? Buffer.from(result.value ?? []) : "none"}`;
  }
  const { maxRunning, maxRunningPerKey } = await admin.queues.settings(LIMITED_QUEUE);
  return { limitedQueue: { jobs, maxRunning, maxRunningPerKey } };
}

export async function readFacts(cluster: SampleCluster, scope: Scope): Promise<object> {
  const auth = loginOf(scope);
  const client = cluster.client(auth);
  const admin = client.admin();
  const topics: Record<string, unknown> = {};
  for (const { name } of (await admin.listTopics()).filter(
    (topic) => !topic.name.startsWith("__"),
  )) {
    topics[name] = await topicFacts(client, admin, name);
  }
  const facts: Record<string, unknown> = {
    clusterId: (await admin.describeCluster()).clusterId,
    topics,
  };
  if (scope !== "topics") {
    facts["groups"] = await groupFacts(cluster, admin, scope);
  }
  if (hasUsers(scope)) {
    const { open } = await client.deadLetters(DEAD_LETTERS);
    const { isEnforced, rules } = await admin.acls.list();
    facts["openDeadLetters"] = open.map(({ record }) => record.text());
    facts["users"] = (await admin.users.list()).map(({ name }) => name);
    facts["acls"] = {
      isEnforced,
      rules: rules.map(
        (rule) =>
          `${rule.effect} ${rule.principal} ${rule.operation} ${rule.resourceType} ${rule.patternType} ${rule.name}`,
      ),
    };
    facts["quotas"] = (await admin.quotas.list()).map(({ user, limits }) => [user, limits]);
    facts["tokens"] = (await admin.tokens.list()).map(({ tokenId, owner, expiresAtMs }) => [
      tokenId,
      owner,
      expiresAtMs,
    ]);
  }
  if (covers(scope, "queues")) {
    const { records } = await admin.scheduled.list();
    facts["delayedRecords"] = records.map(
      ({ deliverAt, topic, value }) => `${topic} at ${deliverAt}: ${Buffer.from(value ?? [])}`,
    );
    const { id, schema, version } = await client.schemas.get("parcels-value");
    facts["schema"] = { id, schema, version };
  }
  if (covers(scope, "jobs")) {
    Object.assign(facts, await jobFacts(admin), await settingFacts(admin));
  }
  if (covers(scope, "parking")) {
    Object.assign(facts, await parkingFacts(admin));
  }
  if (covers(scope, "control")) {
    Object.assign(facts, await controlFacts(admin));
  }
  if (covers(scope, "keys")) {
    facts["outcomes"] = await outcomeFacts(cluster, client);
    facts["keys"] = await keyFacts(cluster, client);
  }
  if (covers(scope, "repeats")) {
    facts["repeats"] = await repeatFacts(cluster, client);
  }
  if (covers(scope, "priorities")) {
    facts["priorities"] = await priorityFacts(cluster, client);
  }
  if (covers(scope, "unfinished")) {
    facts["unfinished"] = await unfinishedFacts(cluster, client);
    facts["losses"] = await lossFacts(cluster);
  }
  if (covers(scope, "steps")) {
    facts["steps"] = await stepFacts(cluster, client);
    facts["holds"] = await holdFacts(cluster, client);
    facts["stream"] = await streamFacts(client);
  }
  await client.close();
  return facts;
}
