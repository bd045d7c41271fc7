// Real brokers with few open files or a small heap refuse what does not fit, and start again.

import { Agent, get as httpGet } from "node:http";
import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { describe, expect, it, onTestFinished } from "vitest";
import { Rig } from "../../harnesses/rig/rig.js";
import { millrace } from "../../support/cli/millrace.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { BrokerProcess } from "../../support/process/broker-process.js";
import { RawClient } from "../../support/wire/raw-client.js";

const TIMEOUT_MS = 240_000;
const SOON = { timeout: 60_000, interval: 1_000 };
const withFiles = (count) => ["sh", "-c", `ulimit -n ${count} && exec "$@"`, "sh"];
const outcome = (work) =>
  work.then(
    () => undefined,
    (error) => error,
  );

async function start(options) {
  const broker = await BrokerProcess.start(options);
  const client = new Millrace({ bootstrap: broker.url, logger: silentLogger });
  const kill = () => Promise.all([broker.kill(), client.close({ timeoutMs: 0 })]);
  onTestFinished(kill);
  return { broker, client, admin: client.admin(), kill };
}

/** Resolves to the number of successes, and the first error. */
async function untilRefused(work) {
  for (let count = 0; ; count++) {
    const error = await outcome(work(count));
    if (error !== undefined) {
      return { count, error };
    }
  }
}

const healthOf = async ({ url }) => (await millrace(["cluster", "health", "-b", url])).stdout;
const sendToAll = (client, topic, length) =>
  client
    .producer()
    .send(Array.from({ length }, (_, partition) => ({ topic, partition, value: "x" })));

describe.runIf(process.platform === "linux")("a limit of open files", () => {
  it(
    "bounds partitions and clients, and leaves a broker that works and restarts",
    async () => {
      const options = { dataDirectory: scratchFolder("files"), through: withFiles(256) };
      const { admin, broker, client, kill } = await start(options);
      const { count, error } = await untilRefused((index) =>
        admin.createTopic(`t-${index}`, { partitions: 20 }),
      );
      expect(count).toBe(7);
      expect(error).toMatchObject({
        code: "POLICY_VIOLATION",
        message: expect.stringContaining("open files"),
      });
      await expect(admin.createPartitions("t-0", 40)).rejects.toMatchObject({
        code: "POLICY_VIOLATION",
      });
      await expect(
        admin.createTopic("t", { partitions: 20, validateOnly: true }),
      ).rejects.toMatchObject({ code: "POLICY_VIOLATION" });
      await expect.poll(() => healthOf(broker), SOON).toContain("of its open files");

      const visitors = [];
      const refusal = await untilRefused(async () =>
        visitors.push(await RawClient.greeted(broker.port)),
      );
      expect(refusal.error.message).toContain("503");
      const get = (path, agent) =>
        new Promise((resolve, reject) => {
          const options = { host: "127.0.0.1", port: broker.port, path, agent };
          httpGet(options, (it) => it.resume().on("end", () => resolve(it.statusCode))).on(
            "error",
            reject,
          );
        });
      const pools = Array.from({ length: 200 }, () => new Agent({ keepAlive: true }));
      onTestFinished(() => pools.forEach((pool) => void pool.destroy()));
      for (const pool of pools) {
        expect(await get("/livez", pool)).toBe(200);
      }
      const stream = await fetch(
        `http://127.0.0.1:${broker.port}/v1/topics/t-0?partition=0&live=sse`,
      );
      expect([stream.status, await stream.text()]).toEqual([
        503,
        expect.stringContaining("256 open files"),
      ]);
      expect(await healthOf(broker)).toContain("of its open files");
      await sendToAll(client, "t-1", 20);
      const metrics = await fetch(`http://127.0.0.1:${broker.port}/metrics`);
      expect(await metrics.text()).toContain("process_max_fds 256");
      for (const visitor of visitors) {
        visitor.socket.destroy();
      }
      await sendToAll(client, "t-6", 20);

      await kill();
      const again = await start(options);
      await Promise.all(
        Array.from({ length: 7 }, (_, index) => sendToAll(again.client, `t-${index}`, 20)),
      );
      await again.admin.deleteTopic("t-0");
      await again.admin.createTopic("t", { partitions: 20 });
    },
    TIMEOUT_MS,
  );

  it(
    "lets a broker start that has more partitions than files, so that topics can be deleted",
    async () => {
      const dataDirectory = scratchFolder("files");
      const first = await start({ dataDirectory });
      await first.admin.createTopic("wide", { partitions: 400 });
      await sendToAll(first.client, "wide", 400);
      await first.kill();

      const { admin, broker } = await start({ dataDirectory, through: withFiles(256) });
      await expect.poll(() => healthOf(broker), SOON).toContain("of its open files");
      await admin.deleteTopic("wide");
      await admin.createTopic("narrow", { partitions: 20 });
    },
    TIMEOUT_MS,
  );

  it(
    "holds for each broker of a cluster, whichever is the controller",
    async () => {
      const places = [4_096, 4_096, 256].map((files) => ({
        address: "127.0.0.1",
        through: withFiles(files),
      }));
      await using rig = await Rig.start({ brokers: 3, directory: scratchFolder("files"), places });
      await rig.untilAllVote();
      const admin = rig.client.admin();
      const { nodeId } = rig.cluster.broker(2).listening;
      const refusal = {
        code: "POLICY_VIOLATION",
        message: expect.stringContaining(`broker ${nodeId} `),
      };
      const wide = { partitions: 200, replicationFactor: 3, validateOnly: true };
      await expect
        .poll(() => outcome(admin.createTopic("wide", wide)), SOON)
        .toMatchObject(refusal);
      await admin.createTopic("spread", { partitions: 180, replicationFactor: 1 });
      await expect(admin.alterReplicationFactor("spread", 3)).rejects.toMatchObject(refusal);
    },
    TIMEOUT_MS,
  );
});

it(
  "a small heap bounds partitions and groups, and the broker restarts with them",
  async () => {
    const environment = { NODE_OPTIONS: "--max-old-space-size=64" };
    const options = { dataDirectory: scratchFolder("heap"), environment };
    const { admin, broker, kill } = await start(options);
    await admin.createTopic("events", { partitions: 100 });
    await expect(admin.createTopic("wide", { partitions: 5_000 })).rejects.toMatchObject({
      code: "POLICY_VIOLATION",
      message: expect.stringContaining("more memory"),
    });
    const offsets = Array.from({ length: 100 }, (_, partition) => ({
      topic: "events",
      partition,
      offset: 0,
      metadata: "x".repeat(1_000),
    }));
    const { count, error } = await untilRefused((index) =>
      admin.alterGroupOffsets(`g-${index}`, offsets, { timeoutMs: 10_000 }),
    );
    expect(error.message).toContain("memory is nearly full");
    await expect(admin.createTopic("one")).rejects.toMatchObject({ code: "POLICY_VIOLATION" });
    await expect.poll(() => healthOf(broker), SOON).toContain("of its memory");
    await admin.alterGroupOffsets("g-0", offsets);

    await kill();
    const again = await start(options);
    await expect.poll(async () => (await again.admin.listGroups()).length, SOON).toBe(count);
    for (let index = 0; index < count; index++) {
      await again.admin.deleteGroup(`g-${index}`);
    }
    await expect.poll(() => outcome(again.admin.createTopic("one")), SOON).toBeUndefined();
  },
  TIMEOUT_MS,
);
