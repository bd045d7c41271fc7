// A call's timeout or signal covers all its steps. The broker is slow at first, and then accepts
// requests without answering them. Each call is repeated with the silence at each of its steps.

import { loadMirrors } from "@millrace/broker";
import { Admin } from "@millrace/client-admin";
import { AbortSource, ClusterClient } from "@millrace/client-core";
import { LateTransactions } from "@millrace/client-producer";
import { defineQueue, json } from "millrace";
import { expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { clientOf } from "../backups/shop.js";
import { World } from "../backups/world.js";

await loadMirrors();

const LIMIT_MS = 2_000;
/** A poll's pause, and the network. */
const SLACK_MS = 300;
const SILENCE_MS = 4_000;

/** Freezes the broker before the first request, briefly, and before the request `step`. */
class FreezingClient extends ClusterClient {
  count = 0;

  constructor(site, step) {
    super({ runtime: site.client.runtime, bootstrap: site.host.urls });
    this.machine = site.machines[0];
    this.step = step;
  }

  request(...request) {
    if (this.count === this.step) {
      this.machine.pause(SILENCE_MS);
    } else if (this.count === 0) {
      this.machine.pause(LIMIT_MS / 2);
    }
    this.count++;
    return super.request(...request);
  }
}

function signalAfter({ client }, delayMs) {
  const source = new AbortSource();
  client.runtime.clock.setTimer(delayMs, () => source.abort("the caller gave up"));
  return source.signal;
}

async function durationOf(simulation, call) {
  const startMs = simulation.nowMs;
  await call().catch((error) => {
    expect(
      ["ABORTED", "CONNECTION_FAILED", "NETWORK_EXCEPTION", "REQUEST_TIMED_OUT"],
      error.message,
    ).toContain(error.code);
  });
  return simulation.nowMs - startMs;
}

const job = { topic: "mail", recordId: "id" };
let names = 0;
const adminCalls = {
  createTopic: (admin, options) =>
    admin.createTopic("mail", { ...options, ifNotExists: true, config: { "retention.ms": -1 } }),
  createPartitions: (admin, options) => admin.createPartitions("wide", ++names + 1, options),
  describeTopics: (admin, options) => admin.describeTopics(undefined, options),
  describeConfig: (admin, options) => admin.describeConfig({ topic: "mail" }, options),
  listOffsets: (admin, options) => admin.listOffsets("mail", "latest", options),
  findRecord: (admin, options) => admin.findRecord(job, options),
  deleteRecords: (admin, options) =>
    admin.deleteRecords("wide", [{ partition: 0, beforeOffset: 0 }], options),
  listGroups: (admin, options) => admin.listGroups(options),
  groupLag: (admin, options) => admin.groupLag("q", options),
  groupLagOffline: (admin, options) => admin.groupLag("q", { ...options, allowOffline: true }),
  planGroupMove: (admin, options) => admin.planGroupMove("q", "latest", options),
  alterGroupOffsets: (admin, options) =>
    admin.alterGroupOffsets("g", [{ topic: "mail", partition: 0, offset: 0 }], options),
  safeToStop: (admin, options) => admin.safeToStop([1], options),
  quorum: (admin, options) => admin.quorum.upgrade({ ...options, validateOnly: true }),
  transactions: (admin, options) => admin.transactions.list(options),
  job: (admin, options) => admin.queues.job("q", { ...job, recordId: "other" }, options),
  jobs: (admin, options) => admin.queues.jobs("q", { ...options, state: "waiting" }),
  resume: (admin, options) => admin.queues.resume("q", options),
  scheduledList: (admin, options) => admin.scheduled.list({ ...options, topic: "mail" }),
  scheduledCancel: (admin, options) => admin.scheduled.cancel(job, options),
  upsertSchedule: (admin, options) =>
    admin.schedules.upsert({ id: "s", topic: "mail", everyMs: "1d", value: "v" }, options),
  listSchedules: (admin, options) => admin.schedules.list(options),
  alterMirror: (admin, options) => admin.mirrors.alter("m", { ...options, groups: true }),
};

async function prepare({ prod }) {
  await prod.admin.createTopics([
    { name: "mail" },
    { name: "wide", partitions: 1, config: { "retention.ms": "7d" } },
  ]);
  const client = clientOf(prod);
  await client
    .producer()
    .send(
      [{ topic: "mail" }, { topic: "mail", delayMs: "1d" }].map((it) => ({ ...it, value: "v" })),
    );
  await client.consumer({ group: "q", topics: "mail", mode: "queue", from: "earliest" }).ready();
  await client.close();
}

it.each(["timeoutMs", "signal"])("ends each admin call by its %s", (limit) =>
  World.run(async (world) => {
    const { prod, simulation } = world;
    const source = await Site.start(simulation, "source");
    await source.admin.createTopic("remote");
    await prod.admin.mirrors.create("m", { from: source.address, topics: "remote" });
    await prepare(world);
    const late = [];
    for (const [name, call] of Object.entries(adminCalls)) {
      for (let step = 0, hasStep = true; hasStep; step++) {
        const client = new FreezingClient(prod, step);
        const options = { [limit]: limit === "signal" ? signalAfter(prod, LIMIT_MS) : LIMIT_MS };
        const admin = new Admin({ client });
        const tookMs = await durationOf(simulation, () => call(admin, options));
        if (tookMs > LIMIT_MS + SLACK_MS) {
          late.push(`${name}, step ${step}`);
        }
        hasStep = client.count > step;
        await client.close();
        await prod.admin.describeCluster();
      }
    }
    expect(late).toEqual([]);
  }),
);

const first = (records) => records.next();
const clientCalls = {
  send: (client, options) => client.producer().send({ topic: "mail", value: "v" }, options),
  sendDelayed: (client, options) =>
    client.producer().send({ topic: "mail", value: "v", recordId: "r", delayMs: "1d" }, options),
  sendTyped: (client, options) =>
    client.topic("mail", { value: json() }).producer().send({ value: 1 }, options),
  records: (client, options) => first(client.consumer({ topics: "mail" }).records(options)),
  recordsUntil: (client, options) =>
    first(client.consumer({ topics: "mail" }).records({ ...options, until: "end" })),
  groupRecords: (client, options) =>
    first(client.consumer({ group: `g${++names}`, topics: "mail" }).records(options)),
  run: (client, options) =>
    client
      .consumer({ group: `g${++names}`, topics: "mail", from: "earliest" })
      .run(() => {}, options),
  // These two get no record. A run that has results waits until they are stored.
  runTransactional: (client, options) =>
    client
      .consumer({ group: `g${++names}`, topics: "mail", from: "latest" })
      .run((_, { send }) => send({ topic: "wide", value: "v" }), {
        ...options,
        transactional: true,
      }),
  runDeadLetter: (client, options) =>
    client
      .consumer({ group: `g${++names}`, topics: "mail", from: "latest" })
      .run(() => Promise.reject(new Error("fails")), {
        ...options,
        deadLetter: "dead",
        retry: { attempts: 1 },
      }),
  queueRecords: (client, options) =>
    first(
      client.consumer({ group: `q${++names}`, topics: "mail", mode: "queue" }).records(options),
    ),
  // This worker gets no job. One that has finished a job waits for the broker, as a test below shows.
  queueRun: (client, options) =>
    client
      .consumer({ group: `q${++names}`, topics: "wide", mode: "queue", from: "earliest" })
      .run(() => {}, options),
  add: (client, options) => client.queue(defineQueue(`a${++names}`)).add({}, options),
  counts: (client, options) => client.queue(defineQueue(`c${++names}`)).counts(options),
  job: (client, options) => client.queue(defineQueue(`j${++names}`)).job("id", options),
  work: (client, options) => client.queue(defineQueue(`w${++names}`)).work(() => {}, options),
  table: (client, options) => client.table("wide").ready(options),
  deadLetters: (client, options) => client.deadLetters("mail", options),
  recordTimes: (client, options) =>
    client.recordTimes([{ topic: "mail", partition: 0, offset: 0 }], options),
  schemas: (client, options) => client.schemas.subjects(options),
};

/** The time in which a worker returns its locks, and leaves its queue. */
const returnMs = { queueRecords: 3_000, queueRun: 3_000, work: 5_000 };

it.each(Object.keys(clientCalls))("ends %s by its signal", (name) =>
  World.run(
    async (world) => {
      const { prod, simulation } = world;
      await prepare(world);
      const late = [];
      for (const silentAtMs of [
        0, 1, 2, 3, 4, 6, 8, 10, 12, 15, 18, 22, 26, 30, 40, 60, 100, 1000,
      ]) {
        const client = clientOf(prod);
        prod.client.runtime.clock.setTimer(silentAtMs, () => prod.machines[0].pause(12_000));
        const options = { signal: signalAfter(prod, LIMIT_MS) };
        const tookMs = await durationOf(simulation, () => clientCalls[name](client, options));
        if (tookMs > LIMIT_MS + SLACK_MS + (returnMs[name] ?? 0)) {
          late.push(`${silentAtMs}: ${Math.round(tookMs)}`);
        }
        await simulation.sleep(14_000);
        await client.close();
      }
      expect(late).toEqual([]);
    },
    { broker: { "group.initial.rebalance.delay.ms": "0" } },
  ),
);

it.each([
  { silenceMs: 12_000, minMs: 12_000, maxMs: 15_000 },
  { silenceMs: 300_000, minMs: 30_000, maxMs: 60_000 },
])("lets a stopped worker wait $minMs ms to store a finished job", ({ maxMs, minMs, silenceMs }) =>
  World.run(async (world) => {
    const { prod, simulation } = world;
    await prepare(world);
    const worker = clientOf(prod).consumer({ group: "q", topics: "mail", mode: "queue" });
    const tookMs = await durationOf(simulation, () =>
      worker.run(() => prod.machines[0].pause(silenceMs), { signal: signalAfter(prod, LIMIT_MS) }),
    );
    expect(tookMs).toBeGreaterThanOrEqual(minMs);
    expect(tookMs).toBeLessThan(maxMs);
  }),
);

it("ends a transaction by its signal, until its commit is requested", () =>
  World.run(async (world) => {
    const { prod, simulation } = world;
    await prepare(world);
    const outcomes = new Set();
    for (let step = 0; step < 4; step++) {
      const client = new FreezingClient(prod, step);
      const startMs = simulation.nowMs;
      const outcome = await new LateTransactions(client)
        .run(({ send }) => send({ topic: "mail", value: "v" }), {
          signal: signalAfter(prod, LIMIT_MS),
        })
        .then(
          () => "committed",
          ({ code }) => code,
        );
      // The rollback gets a second.
      outcomes.add(`${outcome} ${simulation.nowMs - startMs <= LIMIT_MS + 1_000 + SLACK_MS}`);
      await client.close();
      await prod.admin.describeCluster();
    }
    expect([...outcomes]).toEqual(["ABORTED true", "committed false"]);
  }));

it("names the failed connection when a call's time ends within a look-up", () =>
  World.run(async ({ prod }) => {
    prod.host.hosts[0].crash({}, 600_000);
    for (const timeoutMs of [1_000, 2_000, 3_000, 4_000, 6_000, 9_000]) {
      const asked = clientOf(prod).admin().findRecord(job, { timeoutMs });
      await expect(asked).rejects.toMatchObject({ code: "CONNECTION_FAILED" });
    }
  }));
