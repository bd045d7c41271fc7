import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import {
  batchOf,
  createTopic,
  fetchRequest,
  produce,
  World,
  wanted,
} from "../testing/simulated-broker.js";
import { SimulatedCluster } from "../testing/simulated-cluster.js";
import { metricsCatalogue } from "./metrics-catalogue.js";

const ask = async (
  { simulation }: Pick<World, "simulation">,
  path: string,
  host = "broker",
): Promise<string> => {
  const client = simulation.node("client");
  return String((await client.request(`http://${host}:9092${path}`, { method: "GET" })).body);
};

/** By name and labels. */
function samplesOf(text: string): Map<string, number> {
  const samples = new Map<string, number>();
  for (const line of text.split("\n").filter((each) => each !== "" && !each.startsWith("#"))) {
    const [, series = "", value = ""] = /^(\S+?(?:\{.*\})?) (\S+)$/.exec(line) ?? [];
    expect(samples.has(series), `${series} twice`).toBe(false);
    expect(Number.isFinite(Number(value)), line).toBe(true);
    samples.set(series, Number(value));
  }
  return samples;
}

test("every metric of the catalogue is there from the start, each with its help and type once", () =>
  World.run(async ({ world, client }) => {
    await createTopic(client, "orders");
    await client.request("findCoordinator", { groupIds: ["mailer"] });
    const text = await ask(world, "/metrics?detail=partitions");
    const lines = text.split("\n").filter((line) => line.startsWith("# TYPE"));
    const needMore = [
      "group_deleted_records",
      "mirror_lag_unknown_partitions",
      "queue_suspended_jobs",
      "group_members",
      "group_rebalances_total",
      "group_lag_omitted_partitions",
      "group_lag_records",
      "group_lag_seconds",
      "group_waiting_seconds",
      "group_stuck_seconds",
      "dead_letter_age_seconds",
    ];
    // For each other broker.
    needMore.push("replica_lag_records");
    // For each queue, and each topic with delayed records.
    needMore.push(
      "queue_records",
      "queue_oldest_seconds",
      "queue_waiting_seconds",
      "queue_failing_seconds",
      "queue_full_partitions",
      "queue_paused",
      "queue_rate_limit",
      "queue_max_running",
      "queue_max_running_per_key",
      "queue_rate_limit_per_key",
      "queue_paused_keys",
      "scheduled_records",
    );
    // For each topic and reason with such records.
    needMore.push("undelivered_records_total");
    // With remote.storage.url.
    needMore.push("backup_age_seconds", "backup_failing");
    needMore.push("tiered_read_bytes_total", "tiered_read_failures_total");
    // With TLS.
    needMore.push("tls_certificate_expiry_timestamp_seconds");
    // For each mirror.
    needMore.push("mirror_problems", "mirror_lag_records", "mirror_lag_seconds");
    const expected = Object.entries(metricsCatalogue)
      .filter(([name]) => !needMore.some((end) => name === `millrace_${end}`))
      .map(([name, { type }]) => `# TYPE ${name} ${type}`);
    expect([...lines].sort()).toEqual(expected.sort());
  }));

test("counts what went in and out, by topic, without counting a retry twice", () =>
  World.run(async ({ world, client }) => {
    const topicId = await createTopic(client, "orders");
    const init = {
      transactionalId: null,
      producerId: -1,
      producerEpoch: -1,
      transactionTimeoutMs: 0,
      groupId: null,
    };
    const { body } = await client.request("initProducerId", init);
    const { producerId } = body;
    const batch = () =>
      batchOf(world.clientRuntime, ["a", "b", "c"], {
        producerId,
        producerEpoch: 0,
        baseSequence: 0,
      });
    await produce(client, topicId, batch());
    await produce(client, topicId, batch());
    await client.request("fetch", fetchRequest([wanted(topicId)]));
    const samples = samplesOf(await ask(world, "/metrics"));
    expect(samples.get('millrace_topic_appended_records_total{topic="orders"}')).toBe(3);
    expect(samples.get('millrace_topic_appended_bytes_total{topic="orders"}')).toBe(batch().length);
    expect(samples.get('millrace_topic_fetched_bytes_total{topic="orders"}')).toBe(batch().length);
    expect(samples.get('millrace_requests_total{api="produce"}')).toBe(2);
    expect(samples.get('millrace_request_duration_seconds_count{api="produce"}')).toBe(2);
    expect(samples.get('millrace_commit_duration_seconds_count{way="file"}')).toBeGreaterThan(0);
    expect(samples.get("millrace_ready")).toBe(1);
  }));

test("says which follower is behind and by how much, and counts changes of who is in sync", () =>
  SimulatedCluster.run(async (cluster) => {
    const client = await cluster.client(0);
    const topicId = await createTopic(client, "orders", { replicationFactor: 3 });
    const leaderId = cluster.controller.image.topicsById.get(topicId)?.partitions[0]?.leader ?? -1;
    const [goneId = -1, otherId = -1] = [1, 2, 0].filter((nodeId) => nodeId !== leaderId);
    const figures = async () => samplesOf(await ask(cluster, "/metrics", `node-${leaderId}`));
    const send = async () =>
      await produce(
        await cluster.client(leaderId),
        topicId,
        batchOf(cluster.simulation.node("client").runtime(), ["a", "b", "c"]),
      );
    await send();
    const before = await figures();
    expect(before.get(`millrace_replica_lag_records{follower="${goneId}"}`)).toBe(0);
    expect(before.get('millrace_isr_changes_total{change="shrink"}')).toBe(0);
    await cluster.kill(goneId);
    await send();
    const without = await figures();
    expect(without.get(`millrace_replica_lag_records{follower="${goneId}"}`)).toBe(3);
    expect(without.get(`millrace_replica_lag_records{follower="${otherId}"}`)).toBe(0);
    expect(without.get('millrace_isr_changes_total{change="shrink"}')).toBe(1);
    expect(without.get('millrace_isr_changes_total{change="expand"}')).toBe(0);
    await cluster.start(goneId);
    for (let round = 0; round < 100; round++) {
      await cluster.simulation.sleep(20);
    }
    const after = await figures();
    expect(after.get(`millrace_replica_lag_records{follower="${goneId}"}`)).toBe(0);
    expect(after.get('millrace_isr_changes_total{change="expand"}')).toBe(1);
  }));

test("says how old the oldest record is that a group has not processed", () =>
  World.run(async ({ world, client }) => {
    const topicId = await createTopic(client, "orders");
    await client.request("findCoordinator", { groupIds: ["mailer"] });
    const commit = async (offset: number): Promise<void> => {
      const position = { epoch: -1, offset, leaderEpoch: -1, metadata: null, progress: null };
      const partitions = [{ topicId, partition: 0, ...position }];
      const { body } = await client.request("offsetCommit", {
        groupId: "mailer",
        memberId: null,
        partitions,
      });
      expect(body.partitions[0]?.errorCode).toBe(0);
    };
    /** In whole seconds. */
    const age = async (): Promise<number> => {
      const samples = samplesOf(await ask(world, "/metrics"));
      const seconds = samples.get('millrace_group_lag_seconds{group="mailer",topic="orders"}');
      return Math.floor(seconds ?? Number.NaN);
    };
    const { clock } = world.clientRuntime;
    await produce(client, topicId, batchOf(world.clientRuntime, ["a"]));
    await clock.sleep(10_000);
    await produce(client, topicId, batchOf(world.clientRuntime, ["b"]));
    await clock.sleep(5_000);
    await commit(0);
    expect(await age()).toBe(15);
    await commit(1);
    expect(await age()).toBe(5);
    await clock.sleep(60_000);
    expect(await age()).toBe(65);
    await commit(2);
    expect(await age()).toBe(0);
  }));

test("above metrics.topics.max the series of topics are left out, as a whole", () =>
  World.run(
    async ({ world, client }) => {
      await createTopic(client, "one");
      expect(await ask(world, "/metrics")).toContain('topic="one"');
      await createTopic(client, "two");
      const text = await ask(world, "/metrics");
      expect(text).not.toContain("topic=");
      expect(samplesOf(text).get("millrace_metrics_topics_omitted")).toBe(2);
    },
    { "metrics.topics.max": "1" },
  ));

test("the names in the Grafana dashboard, the alert rules and the documentation are in the catalogue", () => {
  const root = new URL("../../../../", import.meta.url);
  for (const path of [
    "apps/broker/monitoring/grafana-dashboard.json",
    "apps/broker/monitoring/alerts.yml",
    "docs/operate/monitoring.md",
  ]) {
    const text = readFileSync(new URL(path, root), "utf8");
    const names = text.match(/\b(millrace|process|nodejs)_[a-z0-9_]+/g) ?? [];
    const unknown = names.filter(
      (name) => !Object.hasOwn(metricsCatalogue, name.replace(/_(bucket|sum|count)$/, "")),
    );
    expect(unknown, path).toEqual([]);
    expect(names.length, path).toBeGreaterThan(5);
  }
});
