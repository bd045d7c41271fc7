// Every admin method works while one broker of three is dead.

import { createTestCluster } from "@millrace/testing";
import type { AclRule, Admin } from "millrace";
import { expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";

const parts = ["users", "tokens", "acls", "quotas", "transactions", "quorum"] as const;

function methodsOf(admin: Admin): string[] {
  const own = (object: object, prefix: string) =>
    Object.entries(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(object)))
      .filter(([name, { value }]) => typeof value === "function" && name !== "constructor")
      .map(([name]) => prefix + name);
  return [...own(admin, ""), ...parts.flatMap((part) => own(admin[part], `${part}.`))];
}

/** Resolves when the cluster refuses the call for this reason, which an outage would not give. */
const refused = (call: Promise<unknown>, code: string) =>
  expect(call).rejects.toMatchObject({ code });

it("answers every admin call after the controller is killed", async () => {
  await using cluster = await createTestCluster({ topics: [{ name: "t", partitions: 3 }] });
  const client = cluster.client();
  const admin = client.admin({ timeoutMs: 30_000 });
  const groups = Array.from({ length: 12 }, (_, index) => `g${String(index).padStart(2, "0")}`);
  const position = { topic: "t", partition: 0, offset: 0 };
  await client.transaction((tx) => {
    for (const partition of [0, 1, 2]) {
      tx.send({ topic: "t", partition, value: "x" });
    }
  });
  for (const group of groups) {
    await admin.alterGroupOffsets(group, [position]);
  }
  await cluster.inSync("t");
  await cluster.inSync("__consumer_offsets");
  const { brokers, controllerId: deadId } = await admin.describeCluster();
  const living = brokers.map(({ nodeId }) => nodeId).filter((nodeId) => nodeId !== deadId);
  await cluster.brokers[deadId]?.kill();

  const topic = { topic: "t" };
  const change = { set: { "retention.ms": 1e9 } };
  const rule: AclRule = {
    principal: "User:ann",
    effect: "allow",
    operation: "read",
    resourceType: "topic",
    patternType: "literal",
    name: "t",
  };
  const allOk = async (results: Promise<readonly { ok: boolean }[]>) =>
    expect((await results).filter(({ ok }) => !ok)).toEqual([]);
  const calls: Record<string, () => Promise<unknown>> = {
    listGroups: async () =>
      expect((await admin.listGroups()).map(({ groupId }) => groupId)).toEqual(groups),
    "transactions.list": () => admin.transactions.list(),
    "transactions.abort": () =>
      refused(
        admin.transactions.abort({ producerId: 999_999, producerEpoch: 0 }),
        "INVALID_PRODUCER_ID_MAPPING",
      ),
    describeCluster: () => admin.describeCluster(),
    describeStats: () => admin.describeStats({ include: ["clients", "groups", "topics"] }),
    createTopic: () => admin.createTopic("a"),
    createTopics: () => allOk(admin.createTopics([{ name: "b" }])),
    listTopics: () => admin.listTopics(),
    describeTopic: () => admin.describeTopic("t"),
    describeTopics: () => allOk(admin.describeTopics()),
    createPartitions: () => admin.createPartitions("t", 4),
    describeConfig: () => admin.describeConfig("cluster"),
    describeConfigs: () => allOk(admin.describeConfigs([topic, { broker: living[0] ?? -1 }])),
    alterConfig: () => admin.alterConfig(topic, change),
    alterConfigs: () => allOk(admin.alterConfigs([{ resource: topic, change }])),
    listOffsets: () => admin.listOffsets("t", "latest"),
    describeGroup: () => Promise.all(groups.map((group) => admin.describeGroup(group))),
    describeQueue: () => refused(admin.describeQueue("g00"), "GROUP_ID_NOT_FOUND"),
    listGroupOffsets: () => Promise.all(groups.map((group) => admin.listGroupOffsets(group))),
    groupLag: () => admin.groupLag("g00"),
    planGroupMove: () => admin.planGroupMove("g00", "latest"),
    alterGroupOffsets: () => admin.alterGroupOffsets("g00", [position]),
    removeGroupMembers: () =>
      refused(admin.removeGroupMembers("g00", [{ memberId: "none" }]), "UNKNOWN_MEMBER_ID"),
    deleteGroupOffsets: () => admin.deleteGroupOffsets("g00", "t"),
    deleteGroup: () => Promise.all(groups.map((group) => admin.deleteGroup(group))),
    deadLetters: async () => {
      const letters = await client.deadLetters("t");
      expect(letters.open).toHaveLength(3);
      await letters.finish(letters.open);
    },
    findRecord: () => admin.findRecord({ topic: "t", recordId: "a" }),
    deleteRecords: () =>
      admin.deleteRecords(
        "t",
        [0, 1, 2].map((partition) => ({ partition, beforeOffset: 1 })),
      ),
    electLeaders: () => admin.electLeaders("preferred"),
    alterReplicationFactor: () => admin.alterReplicationFactor("a", 2),
    alterPartitionReassignments: () =>
      allOk(admin.alterPartitionReassignments("b", [{ partition: 0, replicas: living }])),
    describeBalance: () => admin.describeBalance(),
    rebalance: () => admin.rebalance(),
    spreadTopic: () => admin.spreadTopic("t"),
    safeToStop: () => admin.safeToStop([0]),
    safeToRemove: () => admin.safeToRemove([0]),
    unpinPartitions: () => admin.unpinPartitions("b"),
    deleteTopic: () => admin.deleteTopic("a"),
    deleteTopics: () => allOk(admin.deleteTopics(["b"])),
    restoreTopic: () => refused(admin.restoreTopic("b"), "INVALID_CONFIG"),
    drainBroker: () => admin.drainBroker(deadId, { isDraining: false }),
    unregisterBroker: () => refused(admin.unregisterBroker(deadId), "POLICY_VIOLATION"),
    "users.create": () => admin.users.create("ann", "a long first password"),
    "users.setPassword": () => admin.users.setPassword("ann", "a long second password"),
    "users.list": () => admin.users.list(),
    "tokens.create": () => asAnn().tokens.create(),
    "tokens.createLink": async () => {
      const { token } = await asAnn().tokens.create();
      return cluster
        .client({ auth: { token } })
        .admin()
        .tokens.createLink({ topic: "t", keys: "k" });
    },
    "tokens.list": () => admin.tokens.list(),
    "tokens.revoke": async () => admin.tokens.revoke((await asAnn().tokens.create()).tokenId),
    "acls.add": () => admin.acls.add([rule]),
    "acls.list": () => admin.acls.list(),
    "acls.check": () =>
      admin.acls.check({ principal: null, operation: "read", resourceType: "topic", name: "t" }),
    "acls.remove": () => admin.acls.remove([rule]),
    "acls.enforce": () => admin.acls.enforce(false),
    "quotas.alter": () => admin.quotas.alter({ user: "ann" }, { producer_byte_rate: 1e6 }),
    "quotas.list": () => admin.quotas.list(),
    "users.delete": () => admin.users.delete("ann"),
    "quorum.describe": () => admin.quorum.describe(),
    "quorum.upgrade": () => admin.quorum.upgrade(),
    "quorum.alterVoters": () => admin.quorum.alterVoters(living.slice(0, 1)),
    close: () => admin.close(),
  };
  const asAnn = () =>
    cluster.client({ auth: { username: "ann", password: "a long second password" } }).admin();

  expect(Object.keys(calls).sort()).toEqual([...methodsOf(admin), "deadLetters"].sort());
  const failures: string[] = [];
  for (const [name, call] of Object.entries(calls)) {
    await call().catch((error: unknown) => failures.push(`${name}: ${String(error)}`));
  }
  expect(failures).toEqual([]);
});

it("reports a group's lag while one of its partitions has no leader", async () => {
  const config = { "controlled.shutdown.timeout.ms": "0" };
  await using cluster = await createTestCluster({ config });
  const client = cluster.client();
  const admin = client.admin({ timeoutMs: 30_000 });
  await admin.createTopic("t", { partitions: 3, replicationFactor: 1 });
  const places = [0, 1, 2].map((partition) => ({ topic: "t", partition }));
  await client.producer().send([...places, ...places].map((place) => ({ ...place, value: "x" })));
  await admin.alterGroupOffsets(
    "g",
    places.map((place) => ({ ...place, offset: 1 })),
  );
  await cluster.inSync("__consumer_offsets");
  await (await cluster.leader("t", 1)).kill();

  const online = { committedOffset: 1, endOffset: 2, lag: 1 };
  expect(await admin.groupLag("g", { allowOffline: true })).toMatchObject([
    online,
    { partition: 1, committedOffset: 1, lag: 0, isOffline: true },
    online,
  ]);
  await refused(admin.groupLag("g", { timeoutMs: 1_000 }), "LEADER_NOT_AVAILABLE");
  const describe = ["groups", "describe", "g", "-b", cluster.urls.join()];
  expect((await millrace(describe)).stdout).toMatch(/at least 2 records.*offline/s);
  expect(JSON.parse((await millrace([...describe, "--json"])).stdout)).toMatchObject({ lag: null });
});
