// Reads everything that a sample stores, through clients, as plain data. The release that wrote a
// sample and today's code both run this, and must see the same.

import { createHash } from "node:crypto";
import type { Admin, Millrace } from "millrace";
import { ADMIN, type SampleCluster } from "./sample-cluster.js";

/**
 * Each scope includes the earlier ones. `everything` adds transactions and users, and `queues` adds
 * queues, delayed records and schemas.
 */
export type Scope = "topics" | "groups" | "everything" | "queues";

export const hasUsers = (scope: Scope): boolean => scope === "everything" || scope === "queues";
export const loginOf = (scope: Scope): typeof ADMIN | undefined =>
  hasUsers(scope) ? ADMIN : undefined;

export const GROUPS = ["billing", "workers"] as const;
export const QUEUE = "packers";
export const DEAD_LETTERS = "jobs-dead";

/** Each sample partition ends with a plain record, so a consumer reaches the end offset. */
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
    for await (const { offset, timestamp, key, value, headers } of consumer) {
      const hex = (bytes: Uint8Array | null): string | null =>
        bytes && Buffer.from(bytes).toString("hex");
      const headerList = headers.map((header) => [header.key, hex(header.value)]);
      hash.update(JSON.stringify([offset, timestamp, hex(key), hex(value), headerList]));
      count += 1;
      if (offset === end - 1) {
        break;
      }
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
  for (const groupId of scope === "queues" ? [...GROUPS, QUEUE] : GROUPS) {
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
  if (scope === "queues") {
    const { records } = await admin.scheduled.list();
    facts["delayedRecords"] = records.map(
      ({ deliverAt, topic, value }) => `${topic} at ${deliverAt}: ${Buffer.from(value ?? [])}`,
    );
    const { id, schema, version } = await client.schemas.get("parcels-value");
    facts["schema"] = { id, schema, version };
  }
  await client.close();
  return facts;
}
