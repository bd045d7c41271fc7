// Whole brokers whose start-up values differ.

import { join } from "node:path";
import { isDeletingKey, sharedKeys } from "@millrace/controller";
import { expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { clientOf, directory, start, useScene } from "../security/scene.js";

useScene();

const pollOptions = { timeout: 20_000, interval: 100 };
const quick = { "controlled.shutdown.timeout.ms": "500", "log.retention.check.interval.ms": "20" };

function cluster() {
  const nodes = [];
  const run = async (index: number, config, flags = {}) => {
    await nodes[index]?.stop();
    nodes[index] = await start({
      port: nodes[index]?.port ?? 0,
      dataDirectory: join(directory, String(index)),
      clusterSecret: "the-secret-of-this-cluster",
      config: { ...quick, ...config },
      ...(index > 0 && { join: [nodes[0].url] }),
      ...flags,
    });
  };
  const command = (text: string) => millrace([...text.split(" "), "-b", nodes[0].url]);
  return { nodes, run, command };
}

async function sharedValues(admin, broker: number) {
  const { entries } = await admin.describeConfig({ broker });
  const shared = entries.filter(({ key }) => key in sharedKeys);
  return Object.fromEntries(shared.map(({ key, value }) => [key, value]));
}

it("a broker that joins with other values of all cluster keys only makes the cluster keep more, until all have them", async () => {
  const examples = Object.fromEntries(
    Object.entries(sharedKeys).map(([key, { example }]) => [key, example]),
  );
  const { command, nodes, run } = cluster();
  await run(0, {});
  const admin = clientOf(nodes[0]).admin();
  const before = await sharedValues(admin, 0);
  await run(1, examples, { noHttpApi: true });
  const longer = [
    "log.cleaner.min.compaction.lag.ms",
    "group.share.delivery.count.limit",
    "offsets.retention.minutes",
    "remote.storage.backup.retention.ms",
  ];
  const meanwhile = {
    ...before,
    ...Object.fromEntries(longer.map((key) => [key, examples[key]])),
    "log.cleanup.policy": "",
  };
  for (const broker of [0, 1]) {
    await expect.poll(() => sharedValues(admin, broker), pollOptions).toEqual(meanwhile);
  }
  const { problems } = await admin.describeCluster();
  const shown = (await command("config show")).stdout;
  for (const key of [...Object.keys(sharedKeys), "--no-http-api"]) {
    const message = expect.stringContaining(`differ in ${key}:`);
    expect(problems).toContainEqual(expect.objectContaining({ severity: "notice", message }));
    expect(shown).toContain(`differ in ${key}:`);
  }

  await run(0, examples, { noHttpApi: true });
  for (const broker of [0, 1]) {
    await expect.poll(() => sharedValues(admin, broker), pollOptions).toEqual(examples);
  }
  expect((await admin.describeCluster()).problems).toEqual([]);
  await admin.createTopic("orders");
  expect((await admin.describeTopic("orders")).partitions).toHaveLength(3);
});

it("records outlast a broker that joins without the retention, and a restart without it", async () => {
  const { command, nodes, run } = cluster();
  await run(0, { "log.retention.ms": "-1" });
  await run(1, {});
  const client = clientOf(nodes[0]);
  const admin = client.admin();
  // The deletion in `canary` shows that each broker has checked its retention.
  await admin.createTopic("ledger", { partitions: 2 });
  await admin.createTopic("canary", { partitions: 2, config: { "retention.ms": 1000 } });
  const starts = async (topic: string) =>
    (await admin.describeTopic(topic)).partitions.map(({ logStartOffset }) => logStartOffset);
  const send = (topic: string) =>
    client
      .producer()
      .send([0, 1].map((partition) => ({ topic, partition, value: "x", timestamp: 1 })));
  await send("ledger");
  await send("canary");
  await expect.poll(() => starts("canary"), pollOptions).toEqual([1, 1]);
  expect(await starts("ledger")).toEqual([0, 0]);

  await run(0, {});
  await send("canary");
  await expect.poll(() => starts("canary"), pollOptions).toEqual([2, 2]);
  expect(await starts("ledger")).toEqual([0, 0]);
  const [, remedy] = /\(millrace (.*)\)/.exec((await command("cluster health")).stdout);
  expect(await command(remedy)).toMatchObject({ code: 64 });
  expect(await command(`${remedy} --yes`)).toMatchObject({ code: 0 });
  await expect.poll(() => starts("ledger"), pollOptions).toEqual([1, 1]);
});

it("a minimum compaction lag above a topic's own maximum stops no broker", async () => {
  const { nodes, run } = cluster();
  await run(0, {});
  const client = clientOf(nodes[0]);
  await client.admin().createTopic("prices", { config: { "max.compaction.lag.ms": 1000 } });
  await run(1, { "log.cleaner.min.compaction.lag.ms": "5000" });
  await run(0, {});
  const sent = await client.producer().send({ topic: "prices", key: "tea", value: "3" });
  expect(sent.offset).toBe(0);
});

it("the topics of a restarted broker's file get its new values, or wait for its limit", async () => {
  const { nodes, run } = cluster();
  await run(0, { "max.partitions.per.topic": "4" });
  await run(1, { "max.partitions.per.topic": "4" });
  const values = {
    "num.partitions": "3",
    "default.replication.factor": "2",
    "min.insync.replicas": "2",
    "max.partitions.per.topic": "6",
  };
  const open = { partitions: -1, replicationFactor: -1, config: {} };
  const topics = [
    { ...open, name: "orders" },
    { ...open, name: "wide", partitions: 6 },
  ];
  await run(1, values, { topics });
  const admin = clientOf(nodes[0]).admin();
  const { partitions } = await admin.describeTopic("orders");
  expect(partitions.map(({ replicas }) => replicas.length)).toEqual([2, 2, 2]);
  const { entries } = await admin.describeConfig({ topic: "orders" });
  expect(entries).toContainEqual(
    expect.objectContaining({ key: "min.insync.replicas", value: "2" }),
  );

  await run(0, values);
  const names = async () => (await admin.listTopics()).map(({ name }) => name).sort();
  await expect.poll(names, pollOptions).toEqual(["orders", "wide"]);
});

it("config set takes every cluster key, and reaches coordinators and the controller", async () => {
  const { command, nodes, run } = cluster();
  await run(0, {});
  const client = clientOf(nodes[0]);
  const admin = client.admin();
  await admin.createTopic("orders");
  const pay = () => client.transaction((tx) => tx.send({ topic: "orders", value: "paid" }));
  await pay();
  for (const [key, { example }] of Object.entries(sharedKeys)) {
    if (key !== "default.replication.factor") {
      const flags = isDeletingKey(key) ? " --yes --dry-run" : " --dry-run";
      expect(await command(`config set ${key}=${example}${flags}`), key).toMatchObject({ code: 0 });
    }
  }
  await command("config set max.partitions.per.topic=2 transaction.max.timeout.ms=1000");
  await expect(admin.createTopic("wide", { partitions: 3 })).rejects.toMatchObject({
    code: "INVALID_PARTITIONS",
  });
  const late = clientOf(nodes[0]).transaction((tx) => tx.send({ topic: "orders", value: "late" }));
  await expect(late).rejects.toMatchObject({ code: "INVALID_TRANSACTION_TIMEOUT" });
  expect((await command("config set log.flush=os")).stderr).toContain("power cut");
});

it("the remedy of a difference ends it", async () => {
  const { command, run } = cluster();
  await run(0, { "num.partitions": "4" });
  await run(1, {});
  const problems = async () => JSON.parse((await command("cluster health --json")).stdout).problems;
  const [{ code, message }] = await problems();
  expect(code).toBe("config-differs");
  expect(await command(/\(millrace (.*)\)/.exec(message)[1])).toMatchObject({ code: 0 });
  expect(await problems()).toEqual([]);
});

it("the refusal of a key offers a restart only if a start takes that key", async () => {
  const { command, run } = cluster();
  await run(0, {});
  const refusal = async (setting: string) => (await command(`config set ${setting}`)).stderr;
  expect(await refusal("connections.max=5")).toContain("restart");
  expect(await refusal("unclean.leader.election.enable=true")).toContain("topics alter");
  expect(await refusal("no.such.key=1")).not.toContain("restart");
});

it("config set warns in a dry run, and asks nothing before it lifts a limit", async () => {
  const { command, run } = cluster();
  await run(0, {});
  expect(await command("config set log.retention.ms=-1")).toMatchObject({ code: 0, stderr: "" });
  const tried = await command("config set log.retention.ms=30d --dry-run");
  expect(tried).toMatchObject({ code: 0, stderr: expect.stringContaining("can delete records") });
});

it.each(["config show --node 9", "brokers drain 9", "brokers remove 9"])(
  "%s says where the brokers' numbers are",
  async (text) => {
    const { command, run } = cluster();
    await run(0, {});
    expect((await command(text)).stderr).toContain("millrace brokers list");
  },
);
