// Every command that changes a cluster is interrupted at several moments, run to its end, and repeated.
// The cluster must then be as after one undisturbed run. The steps build on each other.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { createProgram } from "@millrace/cli";
import { silentLogger } from "@millrace/runtime";
import { startServer } from "@millrace/server";
import { Streams } from "@millrace/streams";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { defineQueue, Millrace } from "millrace";
import { afterAll, beforeAll, expect, it } from "vitest";
import { captureTerminal } from "../../support/cli/in-process.js";
import { millrace } from "../../support/cli/millrace.js";

const INTERRUPT_AFTER_MS = [0, 3, 10, 30];
const DUE_AT = new Date(Date.now() + 86_400_000).toISOString();
const directory = mkdtempSync(join(tmpdir(), "millrace-commands-"));
const servers = {};
const clients = {};
const found = {};
let admin: ReturnType<Millrace["admin"]>;

async function start(name, options = {}) {
  servers[name] = await startServer({
    port: 0,
    dataDirectory: join(directory, name),
    logger: silentLogger,
    ...options,
    config: {
      "controlled.shutdown.timeout.ms": "500",
      "group.initial.rebalance.delay.ms": "0",
      ...options.config,
    },
  });
  clients[name] = new Millrace({ bootstrap: servers[name].url, logger: silentLogger });
}

const member = {
  clusterSecret: "the-secret-of-this-cluster",
  config: { "remote.storage.url": pathToFileURL(join(directory, "store")).href },
};

beforeAll(async () => {
  await Promise.all([start("main", member), start("standby")]);
  admin = clients.main.admin();
  writeFileSync(join(directory, "schema.json"), '{"type":"record","name":"a","fields":[]}');
});

afterAll(async () => {
  await Promise.all(Object.values(clients).map((client) => client.close()));
  await Promise.all(Object.values(servers).map((server) => server.stop()));
  rmSync(directory, { recursive: true, force: true });
});

const send = (topic, count, fields = {}) =>
  clients.main.producer().send(
    Array.from({ length: count }, (_, at) => ({
      topic,
      value: `${at}`,
      partition: 0,
      ...fields,
    })),
  );
const partitionsOf = async (topic) => (await admin.describeTopic(topic)).partitions;
const rangeOf = async (topic) => {
  const [{ highWatermark, logStartOffset }] = await partitionsOf(topic);
  return [logStartOffset, highWatermark];
};
const hasTopic = async (topic) => (await admin.listTopics()).some(({ name }) => name === topic);
/** Returns the state as a command shows it. */
const shows =
  (command, pattern, on = "main") =>
  async () =>
    pattern.test((await millrace([...command.split(" "), "-b", servers[on].url])).stdout);
const statesOf = (topic, jobIds) =>
  Promise.all(jobIds.map(async (jobId) => (await admin.queues.job(topic, { topic, jobId })).state));
const mirrorState = (on) => async () =>
  (await clients[on].admin().mirrors.list()).map(({ state }) => state);

async function failJobs(topic) {
  await admin.createTopics([{ name: topic }, { name: `${topic}-dead` }]);
  await send(topic, 5);
  const worker = clients.main.consumer({ group: topic, topics: topic, from: "earliest" });
  const running = worker.run(() => Promise.reject(new Error("no")), {
    deadLetter: `${topic}-dead`,
    retry: { attempts: 1 },
  });
  await expect.poll(() => rangeOf(`${topic}-dead`)).toEqual([0, 5]);
  await worker.close();
  await running;
}

/** `[command, state, its value afterwards, options]`. A name in braces is filled from `found`. */
const steps = [
  ["topics create orders", () => hasTopic("orders"), true],
  ["topics alter orders --set segment.ms=5d", shows("topics describe orders", /segment\.ms/), true],
  ["topics role orders --clear", shows("topics role orders", /role none/), true],
  [
    "topics add-partitions orders --to 2 --yes",
    async () => (await partitionsOf("orders")).length,
    2,
  ],
  [
    "topics trim orders --before 4 --partition 0 --yes",
    () => rangeOf("orders"),
    [4, 10],
    { before: () => send("orders", 10) },
  ],
  [
    "groups reset-offsets billing --topic orders --partition 0 --to offset:6 --yes",
    async () => (await admin.listGroupOffsets("billing")).map(({ offset }) => offset),
    [6],
  ],
  ["backup now", async () => (await admin.describeTopic("orders")).backup !== undefined, true],
  ["topics restore orders --as copy", () => rangeOf("copy"), [4, 10]],
  ["topics delete copy --yes", () => hasTopic("copy"), false],
  [
    "groups remove-members billing --all",
    async () => (await admin.describeGroup("billing")).members.length,
    0,
    {
      async before() {
        const kafka = new Kafka({
          brokers: [new URL(servers.main.url).host],
          logLevel: logLevel.NOTHING,
        });
        const consumer = kafka.consumer({
          groupId: "billing",
          heartbeatInterval: 100_000,
          sessionTimeout: 200_000,
          maxWaitTimeInMs: 100,
        });
        await consumer.subscribe({ topic: "orders" });
        await consumer.run({ autoCommit: false, eachMessage: async () => {} });
        return () => consumer.disconnect();
      },
    },
  ],
  ["groups delete billing --yes", shows("groups list", /billing/), false],
  [
    "queues limit mail 5/s --new",
    async () => (await admin.queues.settings("mail")).rateLimit?.max,
    5,
  ],
  ["queues pause mail", async () => (await admin.queues.settings("mail")).paused, true],
  ["queues resume mail", async () => (await admin.queues.settings("mail")).paused, false],
  [
    "queues keep-unfinished mail",
    async () => (await admin.queues.settings("mail")).keepUnfinished,
    true,
  ],
  ["queues prioritize mail", async () => (await admin.queues.settings("mail")).prioritized, true],
  [
    "queues retry exports later",
    () => statesOf("exports", ["later"]),
    ["waiting"],
    {
      async before() {
        const queue = clients.main.queue(defineQueue("exports"));
        await queue.add(1, { id: "first" });
        await queue.add(2, { id: "second" });
        await queue.add(3, { id: "later", delayMs: "1d" });
      },
    },
  ],
  [
    "queues notify agents run approval true",
    async () => (await found.agents.job("run", { steps: true })).steps.length,
    1,
    {
      async before() {
        found.agents = clients.main.queue(defineQueue("agents", { steps: true }));
        await found.agents.ready();
        await found.agents.add(1, { id: "run" });
      },
    },
  ],
  [
    "queues remove exports first",
    () => statesOf("exports", ["first", "second"]),
    ["removed", "waiting"],
  ],
  [
    "queues clear exports --yes",
    () => statesOf("exports", ["later", "second"]),
    ["removed", "removed"],
  ],
  [
    "queues delete reports --yes",
    async () => [await hasTopic("reports"), await shows("groups list", /reports/)()],
    [false, false],
    { before: () => clients.main.queue(defineQueue("reports")).ready() },
  ],
  [
    "streams reset app --yes",
    shows("topics list", /app/),
    false,
    {
      async before() {
        const app = new Streams({ client: clients.main, name: "app", commitIntervalMs: 10 });
        app
          .stream("orders")
          .keyBy("all", () => "all")
          .count("count");
        const stop = new AbortController();
        const running = app.run({ signal: stop.signal });
        await expect.poll(shows("groups list", /app/)).toBe(true);
        stop.abort();
        await running;
      },
    },
  ],
  [
    "transactions abort {producer}",
    async () => (await admin.transactions.list()).length,
    0,
    {
      async before() {
        const kafka = new Kafka({
          brokers: [new URL(servers.main.url).host],
          logLevel: logLevel.NOTHING,
        });
        const producer = kafka.producer({
          transactionalId: "t",
          createPartitioner: Partitioners.DefaultPartitioner,
        });
        await producer.connect();
        await (await producer.transaction()).send({
          topic: "orders",
          messages: [{ value: "x", partition: 1 }],
        });
        found.producer = (await admin.transactions.list())[0].producerId;
        return () => producer.disconnect();
      },
    },
  ],
  [
    `scheduled reschedule later --topic orders --deliver-at ${DUE_AT}`,
    async () => (await admin.scheduled.list()).records.map(({ deliverAt }) => deliverAt),
    [Date.parse(DUE_AT)],
    { before: () => send("orders", 1, { recordId: "later", delayMs: "2d" }) },
  ],
  ["scheduled cancel later --topic orders", async () => (await admin.scheduled.list()).records, []],
  [
    "schedules upsert daily --topic orders --every 1d --value a",
    async () => (await admin.schedules.list()).length,
    1,
  ],
  ["schedules delete daily", async () => (await admin.schedules.list()).length, 0],
  [
    "dead replay jobs-dead --yes",
    () => rangeOf("jobs"),
    [0, 10],
    { before: () => failJobs("jobs") },
  ],
  [
    "dead drop tasks-dead --yes",
    shows("dead list tasks-dead", /Error/),
    false,
    { before: () => failJobs("tasks") },
  ],
  [
    `schemas register a-value ${join(directory, "schema.json")}`,
    shows("schemas list a-value --json", /"version": 2/),
    false,
  ],
  ["schemas config a-value --compatibility NONE", shows("schemas config a-value", /NONE/), true],
  ["schemas delete a-value --yes", shows("schemas list", /a-value/), false],
  ["quotas set producer_byte_rate=1MiB --client-id app", shows("quotas list", /app/), true],
  ["quotas remove --client-id app", shows("quotas list", /app/), false],
  ["config set num.partitions=3", shows("config show num.partitions", /\b3\b/), true],
  ["config unset num.partitions", shows("config show num.partitions", /\b3\b/), false],
  [
    "mirrors create orders --name dr --from {main}",
    mirrorState("standby"),
    ["running"],
    { on: "standby" },
  ],
  [
    "mirrors alter dr --bandwidth 5MiB",
    shows("mirrors list --json", /5242880/, "standby"),
    true,
    { on: "standby" },
  ],
  ["mirrors pause dr", mirrorState("standby"), ["paused"], { on: "standby" }],
  ["mirrors resume dr", mirrorState("standby"), ["running"], { on: "standby" }],
  ["mirrors promote dr", mirrorState("standby"), ["promoted"], { on: "standby" }],
  ["mirrors reverse dr --from {standby}", mirrorState("main"), ["running"]],
  [
    "mirrors delete dr --yes",
    async () => (await admin.describeTopic("orders")).readOnlyReason,
    undefined,
  ],
  [
    "cluster upgrade",
    async () => (await admin.quorum.upgrade({ validateOnly: true })).olderBrokers,
    [],
    { before: () => start("second", { ...member, join: [servers.main.url] }) },
  ],
  [
    "cluster quorum --voters 0",
    async () => (await admin.quorum.describe()).voters.map(({ nodeId }) => nodeId),
    [0],
  ],
  [
    "partitions reassign orders --partition 0 --to 1,0",
    async () => (await partitionsOf("orders"))[0].replicas,
    [1, 0],
  ],
  [
    "partitions elect orders",
    async () => (await partitionsOf("orders"))[0].leaderId,
    1,
    { before: () => expect.poll(async () => (await partitionsOf("orders"))[0].isr.length).toBe(2) },
  ],
  [
    "cluster rebalance --wait",
    shows("cluster rebalance --dry-run --json", /"plannedCount": 0/),
    true,
    {
      before: () =>
        millrace([
          "partitions",
          "reassign",
          "orders",
          "--partition",
          "0",
          "--to",
          "0",
          "-b",
          servers.main.url,
        ]),
    },
  ],
  ["brokers drain 1 --wait", async () => (await admin.safeToRemove([1])).isSafe, true],
  [
    "brokers remove 1",
    async () => (await admin.describeCluster()).brokers.length,
    1,
    { before: () => servers.second.stop() },
  ],
  ["users create anna", shows("users list", /anna/), true, { input: "a long first password\n" }],
  ["users password anna", shows("users list", /anna/), true, { input: "a long second password\n" }],
  ["acls add anna read topic:orders", async () => (await admin.acls.list()).rules.length, 1],
  [
    "acls remove anna read topic:orders --yes",
    async () => (await admin.acls.list()).rules.length,
    0,
  ],
  ["acls enforce --off", shows("acls list --json", /"isEnforced": true/), false],
  [
    "tokens revoke {token}",
    async () => (await admin.tokens.list()).length,
    0,
    {
      before: async () =>
        void Object.assign(found, {
          token: (await admin.tokens.create({ owner: "anna" })).tokenId,
        }),
    },
  ],
  ["users delete anna --yes", shows("users list", /anna/), false],
];

/** The commands that change no cluster. */
const readers =
  /^(\S+ (list|describe|get|check|show|health|verify|dump|jobs?|keys|safe-to-\w+)|cluster losses|top|consume|audit|doctor|complet\w+|profile \w+|keys (read|version))$/;
/** Each of these runs adds something by design, or starts brokers. */
const adders = /^(produce|log resend|tokens create|bench \w+|start|dev|cluster start)$/;
/** These work on a stopped broker's directory, and the crash tests interrupt them. */
const offline = /^(restore|log repair|cluster recover)$/;

it("covers every command", async () => {
  const { terminal } = captureTerminal([], {});
  const { signal } = new AbortController();
  const program = await createProgram({ terminal, env: {}, defaults: {}, signal, exitCode: 0 });
  const names = program.commands.flatMap((group) =>
    group.commands.length === 0
      ? [group.name()]
      : group.commands.map((it) => `${group.name()} ${it.name()}`),
  );
  const changing = names.filter(
    (name) => ![readers, adders, offline].some((kind) => kind.test(name)),
  );
  expect(steps.map(([command]) => command.split(" ", 2).join(" ")).sort()).toEqual(changing.sort());
});

it.each(steps.map((step) => [step[0].split(" ", 2).join(" "), ...step]))(
  "%s",
  async (_, text, stateOf, expected, { before, input, on = "main" } = {}) => {
    const after = await before?.();
    const command = text.replace(/\{(\w+)\}/, (_, name) => found[name] ?? servers[name].url);
    const run = (signal) =>
      millrace([...command.split(" "), "-b", servers[on].url], { input, signal });
    for (const delayMs of INTERRUPT_AFTER_MS) {
      await run(AbortSignal.timeout(delayMs));
    }
    for (let count = 0; count < 2; count++) {
      const { stderr } = await run();
      await expect.poll(stateOf, { message: stderr, timeout: 20_000 }).toEqual(expected);
    }
    if (typeof after === "function") {
      await after();
    }
  },
);
