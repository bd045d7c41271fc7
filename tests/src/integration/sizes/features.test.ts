// Records of real sizes go through every feature on three brokers. Each feature gets one burst to
// several partitions and no write after it, so nothing wakes a record that was forgotten.

import { createHash } from "node:crypto";
import { Streams } from "@millrace/streams";
import { defineQueue, Millrace, originalOf } from "millrace";
import { beforeAll, expect, it } from "vitest";
import { loadModules } from "../../harnesses/sim/everything/load-modules.js";
import { KafkaClient } from "../../harnesses/sim/everything/users/kafka-client.js";
import { Site } from "../../harnesses/sim/site.js";
import { World } from "../backups/world.js";

/** One of the three brokers leads two of them. */
const PARTITIONS = 4;
const keys = ["a", "b", "c", "d"];

beforeAll(loadModules);

class Scene {
  constructor(world, bytes) {
    this.world = world;
    this.runtime = world.simulation.node("app").runtime();
    this.client = new Millrace({ runtime: this.runtime, bootstrap: world.prod.host.urls });
    this.admin = this.client.admin();
    this.data = createHash("shake256", { outputLength: bytes * 0.75 }).digest("base64");
    this.value = JSON.stringify(this.data);
  }

  create(topic, config = {}) {
    return this.admin.createTopic(topic, { partitions: PARTITIONS, replicationFactor: 3, config });
  }

  burst(topic, more = {}) {
    return keys.map((key, partition) => ({ topic, partition, key, value: this.value, ...more }));
  }

  /** Compares without a diff of megabytes. */
  expectAll(values, expected = this.value) {
    expect(values.map((value) => value === expected)).toEqual(keys.map(() => true));
  }

  async expectIn(topic, options = {}) {
    await using consumer = this.client.consumer({ topics: topic, from: "earliest", ...options });
    const values = [];
    void consumer.run((record) => void (record.value && values.push(record.text())));
    await this.world.prod.until(() => values.length >= keys.length);
    this.expectAll(values);
  }

  async expectAt(site, topic) {
    this.expectAll((await site.records(topic)).map(({ value }) => value));
  }
}

/** They run in this order, and most read the topic "in". */
const features = {
  async "sends, ids and groups"(scene) {
    await scene.create("in");
    const records = scene.burst("in").map((record) => ({ ...record, recordId: record.key }));
    for (const duplicate of [false, true]) {
      const sent = await Promise.all(records.map((it) => scene.client.producer().send(it)));
      expect(sent).toMatchObject(keys.map(() => ({ duplicate, replicas: 3 })));
    }
    await scene.expectIn("in", { group: "readers" });
  },

  async "Kafka's protocol and HTTP"(scene) {
    const { records } = await new KafkaClient(scene.runtime, ["prod-1"]).fetch("in", 0);
    expect(records.map(({ value }) => value.length)).toEqual([scene.value.length]);
    const values = [];
    for (let page = { cursor: "earliest" }; !page.upToDate;) {
      const url = `http://prod-1:9092/v1/topics/in?offset=${page.cursor}`;
      const { body, stream } = await scene.world.simulation.node("web").request(url);
      page = JSON.parse(stream === undefined ? String(body) : await textOf(stream));
      values.push(...page.records.map(({ value }) => value));
    }
    scene.expectAll(values);
  },

  async "backups, restores and mirrors"(scene) {
    const { admin, world } = scene;
    await admin.backups.create();
    const { site } = await world.restore();
    await scene.expectAt(site, "in");
    site.retire();
    await admin.deleteTopic("in");
    await admin.restoreTopic("in");
    const standby = await Site.start(world.simulation, "standby");
    await standby.admin.mirrors.create("in", { from: world.prod.address });
    await standby.caughtUp();
    await scene.expectAt(standby, "in");
    standby.retire();
  },

  async "transactions and streams"(scene) {
    const { client } = scene;
    await Promise.all([scene.create("copied"), scene.create("streamed")]);
    await using copier = client.consumer({ group: "copier", topics: "in", from: "earliest" });
    void copier.run(
      ({ key, partition, value }, tx) => tx.send({ topic: "copied", key, partition, value }),
      { transactional: true },
    );
    const app = new Streams({ client, name: "rekey" });
    app
      .stream("copied")
      .keyBy("by-key", ({ key }) => `${key}!`)
      .to("streamed");
    const stop = new AbortController();
    const running = app.run({ signal: stop.signal });
    await scene.expectIn("streamed");
    stop.abort();
    await running;
  },

  async "dead letters and replays"(scene) {
    const { client, world } = scene;
    await using consumer = client.consumer({ group: "failing", topics: "in", from: "earliest" });
    const replayed = [];
    let isMended = false;
    void consumer.run(
      (record) => (isMended ? void replayed.push(record.text()) : Promise.reject(new Error("no"))),
      { deadLetter: "in-dead", retry: { attempts: 1 } },
    );
    await world.simulation.sleep(5_000);
    const { open } = await client.deadLetters("in-dead");
    isMended = true;
    await client
      .producer()
      .send(open.map((letter) => originalOf(letter, "in", { group: "failing" })));
    await world.prod.until(() => replayed.length === keys.length);
    scene.expectAll(replayed);
  },

  async "jobs and results"(scene) {
    const result = {
      "~standard": { version: 1, vendor: "test", validate: (value) => ({ value }) },
    };
    await scene.create("echo");
    const queue = scene.client.queue(defineQueue("echo", { result }));
    const added = await Promise.all(keys.map((key) => queue.add(scene.data, { key })));
    void queue.work(({ data }) => data, { concurrency: keys.length });
    scene.expectAll(await Promise.all(added.map(({ jobId }) => queue.result(jobId))), scene.data);
  },

  async "keys and tables"(scene) {
    const { client, value } = scene;
    await scene.create("state", { "cleanup.policy": "compact", "key.index": "true" });
    const logs = keys.map((key) => client.key("state", key));
    const watched = logs.map(async (log) => {
      for await (const record of log.watch()) {
        return record.text();
      }
    });
    await scene.world.simulation.sleep(1_000);
    await Promise.all(logs.map((log) => log.append({ value }, { expect: "none" })));
    scene.expectAll(await Promise.all(watched));
    const histories = await Promise.all(logs.map((log) => log.read()));
    scene.expectAll(histories.flatMap(({ records }) => records.map((record) => record.text())));
    await using table = client.table("state");
    await table.ready();
    scene.expectAll(
      keys.map((key) => table.get(key)),
      scene.data,
    );
  },

  async "delayed records, up to their own limit"(scene) {
    await scene.create("later");
    const sent = scene.client.producer().send(scene.burst("later", { delayMs: 1_000 }));
    await (scene.value.length < 2 ** 20
      ? sent.then(() => scene.expectIn("later"))
      : expect(sent).rejects.toMatchObject({ code: "RECORD_TOO_LARGE" }));
  },

  async "new replicas and tiering"(scene) {
    const { admin, world } = scene;
    const config = { "segment.ms": "1000" };
    await admin.createTopic("old", { partitions: PARTITIONS, replicationFactor: 1, config });
    await scene.client.producer().send(scene.burst("old"));
    const replicas = (await admin.describeCluster()).brokers.map(({ nodeId }) => nodeId);
    await admin.alterPartitionReassignments(
      "old",
      keys.map((_, partition) => ({ partition, replicas })),
    );
    const untilAll = (test) =>
      world.prod.until(async () => (await admin.describeTopic("old")).partitions.every(test));
    await untilAll(({ isr }) => isr.length === 3);
    const set = { "remote.storage.enable": "true", "local.retention.ms": "1000" };
    await admin.alterConfig({ topic: "old" }, { set });
    // Only a sealed segment leaves the disk.
    await world.simulation.sleep(2_000);
    await scene.client.producer().send(scene.burst("old", { value: null }));
    await untilAll(({ sizeBytes }) => sizeBytes >= 0 && sizeBytes < 1_000);
    await scene.expectIn("old");
  },
};

async function textOf(stream) {
  let text = "";
  for await (const chunk of stream) {
    text += chunk;
  }
  return text;
}

it.each([
  ["just under the default limit", 1_048_000, {}],
  ["of 5 MB under a raised limit", 5_000_000, { "message.max.bytes": "6000000" }],
])("passes records %s through every feature", { timeout: 300_000 }, (_, bytes, limits) =>
  World.run(
    async (world) => {
      const scene = new Scene(world, bytes);
      for (const [name, use] of Object.entries(features)) {
        await use(scene).catch((cause) => Promise.reject(new Error(`${name} failed`, { cause })));
      }
      expect(world.stalls).toBe("");
    },
    { nodes: 3, broker: { "log.retention.check.interval.ms": "1000", ...limits } },
  ),
);
