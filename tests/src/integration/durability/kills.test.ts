// Record ids, schedules and a queue on three broker processes, each of which is killed once. Each step
// waits for the progress of all three, so a slow machine only takes longer. The queue's rate is
// checked in virtual time, in queues/control.test.ts.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { expect, it, onTestFinished } from "vitest";
import { ClusterProcesses } from "../../support/process/cluster-processes.js";
import { repeat } from "../backups/shop.js";

/** The senders pause, so that a restarting broker gets its share of the CPU. */
const PAUSE_MS = 50;
const ROUND_IDS = 20;
/** Each wait has its own timeout. This one only ends a call that hangs. */
const TEST_TIMEOUT_MS = 900_000;

/** Three senders race with the same ids. Each id is stored once, and one sender hears that it was first. */
function raceIds(client, topic) {
  const answers = new Map();
  const stops = [{}, {}, { compression: "gzip" }].map((options) => {
    const producer = client.producer(options);
    return repeat(async (round) => {
      const next = round * ROUND_IDS;
      const fresh = Array.from({ length: ROUND_IDS }, (_, index) => next + index);
      const ids = [...fresh, next >> 1].map(String);
      const sent = await producer.send(
        ids.map((recordId) => ({ topic, value: recordId, recordId })),
      );
      for (const [index, id] of ids.entries()) {
        answers.set(id, [...(answers.get(id) ?? []), sent.at(index)]);
      }
      await sleep(PAUSE_MS);
    });
  });
  const finish = async () => {
    await Promise.all(stops.map((stop) => stop()));
    await using consumer = client.consumer({ topics: topic, from: "earliest" });
    let count = 0;
    for await (const record of consumer.records({ until: "end" })) {
      const all = answers.get(record.text()) ?? [];
      const places = new Set(all.map(({ offset, partition }) => `${partition}@${offset}`));
      expect([...places]).toEqual([`${record.partition}@${record.offset}`]);
      expect(all.filter(({ duplicate }) => !duplicate)).toHaveLength(1);
      count += 1;
    }
    expect(count).toBe(answers.size);
  };
  const progress = () => expect.poll(() => answers.size).toBeGreaterThan(answers.size + 200);
  return { finish, progress };
}

/** Each run of a schedule, and each delayed record with an id, arrives once. */
async function schedule(client, topic) {
  const [runs, arrived, sent] = [[], [], []];
  void client.consumer({ topics: topic, from: "earliest" }).run((record) => {
    const at = record.headers.find(({ key }) => key === "__schedule.at");
    if (at === undefined) {
      arrived.push(record.text());
    } else {
      runs.push(`${record.text()} ${Buffer.from(at.value).toString()}`);
    }
  });
  const schedules = [..."abcdef"];
  for (const id of schedules) {
    await client.admin().schedules.upsert({ id, topic, everyMs: 400, value: id });
  }
  const producer = client.producer();
  const stop = repeat(async (count) => {
    const record = { topic, recordId: `id-${count}`, value: `id-${count}`, delayMs: count % 50 };
    const [first, second] = [await producer.send(record), await producer.send(record)];
    expect([first.duplicate, second.duplicate]).toEqual([false, true]);
    sent.push(record.value);
    await sleep(PAUSE_MS);
  });
  const progress = async () => {
    const from = runs.length + 2 * schedules.length;
    await expect
      .poll(() => new Set(runs.slice(from).map(([id]) => id)).size)
      .toBe(schedules.length);
  };
  const finish = async () => {
    await stop();
    await expect.poll(() => arrived.length).toBeGreaterThanOrEqual(sent.length);
    await progress();
    expect(arrived.sort()).toEqual(sent.sort());
    expect(runs).toEqual([...new Set(runs)]);
  };
  return { finish, progress };
}

/** A queue keeps its limit, its pause and a failed job, also when all brokers are killed at once. */
async function workOnQueue(client, topic, cluster) {
  const { queues } = client.admin();
  const rateLimit = { max: 10, perMs: 1_000 };
  await queues.setRateLimit("mailers", rateLimit);
  const jobs = Array.from({ length: 12_000 }, (_, at) => ({
    topic,
    partition: at % 3,
    value: "x",
  }));
  await client.producer().send(jobs);
  let starts = 0;
  void client.consumer({ group: "mailers", topics: topic, mode: "queue" }).run(
    (record) => {
      starts++;
      return record.offset === 0 ? record.reject() : undefined;
    },
    { concurrency: 3 },
  );
  const progress = () => expect.poll(() => starts).toBeGreaterThan(starts + 10);
  const finish = async () => {
    await queues.pause("mailers");
    await cluster.killAll();
    await Promise.all([0, 1, 2].map((index) => cluster.start(index)));
    const before = starts;
    const job = await queues.job("mailers", { topic, partition: 0, offset: 0 });
    expect(job).toMatchObject({ state: "failed" });
    expect(await queues.settings("mailers")).toEqual({ paused: true, rateLimit });
    expect(starts).toBe(before);
    await queues.resume("mailers");
    await progress();
  };
  return { finish, progress };
}

it("keeps ids, schedules and a queue under kill -9", { timeout: TEST_TIMEOUT_MS }, async () => {
  const directory = await mkdtemp(join(tmpdir(), "millrace-kills-"));
  const cluster = await ClusterProcesses.start({ brokers: 3, directory });
  onTestFinished(async () => {
    await cluster.killAll();
    await rm(directory, { recursive: true, force: true });
  });
  await using client = new Millrace({ bootstrap: cluster.urls, logger: silentLogger });
  const admin = client.admin();
  await expect.poll(async () => (await admin.quorum.describe()).voters).toHaveLength(3);
  const topics = ["receipts", "reminders", "emails"];
  await admin.createTopics(topics.map((name) => ({ name, partitions: 3, replicationFactor: 3 })));
  const workloads = [
    raceIds(client, "receipts"),
    await schedule(client, "reminders"),
    await workOnQueue(client, "emails", cluster),
  ];
  const allProgress = () => Promise.all(workloads.map(({ progress }) => progress()));
  const isInSync = async (name) =>
    (await admin.describeTopic(name)).partitions.every(({ isr }) => isr.length === 3);

  for (const index of [0, 1, 2]) {
    for (const name of [...topics, "__millrace_scheduled"]) {
      await expect.poll(() => isInSync(name)).toBe(true);
    }
    await allProgress();
    await cluster.broker(index).kill();
    await allProgress();
    await cluster.start(index);
  }
  for (const { finish } of workloads) {
    await finish();
  }
});
