// Access rules as programs and people meet them: a secure server, and clients of both protocols.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Admin } from "@millrace/client-admin";
import type { AclRule } from "@millrace/protocol";
import { silentLogger } from "@millrace/runtime";
import { type RunningServer, startServer } from "@millrace/server";
import {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  Kafka,
  logLevel,
  ResourcePatternTypes,
} from "kafkajs";
import { defineQueue, json, Millrace } from "millrace";
import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { millrace } from "../../support/cli/millrace.js";

const PASSWORD = "correct-horse-battery-staple";
let directory = "";
let server: RunningServer;
let admin: Admin;
const closings: (() => Promise<unknown>)[] = [];

function clientOf(username: string, password = PASSWORD): Millrace {
  const client = new Millrace({
    bootstrap: server.url,
    logger: silentLogger,
    auth: { username, password },
    tls: { fingerprint: server.fingerprint ?? "" },
  });
  closings.push(() => client.close({ timeoutMs: 0 }));
  return client;
}

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "millrace-access-"));
  server = await startServer({
    port: 0,
    dataDirectory: directory,
    logger: silentLogger,
    secure: true,
    topics: ["orders", "secrets"].map((name) => ({
      name,
      partitions: 1,
      replicationFactor: 1,
      config: {},
    })),
  });
  closings.push(() => server.stop());
  const { password = "", username = "" } = server.firstUser ?? {};
  admin = clientOf(username, password).admin({ timeoutMs: 20_000 });
  await admin.users.create("billing", PASSWORD);
});
afterEach(async () => {
  for (const close of closings.splice(0).reverse()) {
    await close();
  }
  await rm(directory, { recursive: true, force: true });
});

const rule = (rest: Partial<AclRule>): AclRule => ({
  principal: "billing",
  effect: "allow",
  operation: "read",
  resourceType: "topic",
  patternType: "literal",
  name: "orders",
  ...rest,
});

const failure = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => "served",
    (error: Error) => error.message,
  );

describe("a secure server", () => {
  it("lets a new user do nothing, says what is missing, and obeys a new rule at once", async () => {
    const billing = clientOf("billing");
    const send = (topic: string) => failure(billing.producer().send({ topic, value: "paid" }));
    const add = "millrace acls add billing";
    expect(await send("orders")).toContain(
      `to produce, ${add} write topic:orders; to consume, ${add} read topic:orders`,
    );
    // Whether it exists is not to be told by the answer.
    expect(await send("secrets")).toBe((await send("nowhere")).replaceAll("nowhere", "secrets"));
    expect(await billing.admin().listTopics()).toEqual([]);
    await admin.acls.add([rule({}), rule({ resourceType: "group", name: "b" })]);
    // It may write to no topic, and so gets no producer id. The broker does not know then where it wants to write.
    expect(await send("orders")).toContain(`${add} write topic:orders `);
    const transaction = billing.transaction((tx) => tx.send({ topic: "orders", value: "paid" }));
    expect(await failure(transaction)).toContain(`${add} write topic:orders `);
    await admin.acls.remove([rule({})]);
    await admin.acls.add([rule({ operation: "write" })]);
    expect(await send("orders")).toBe("served");
    expect((await billing.admin().listTopics()).map(({ name }) => name)).toEqual(["orders"]);
    expect(await failure(billing.admin().users.list())).toContain(
      "acls add billing describe cluster",
    );
  });

  it("tells at the command line of a rule without a user, and of a password that is too short", async () => {
    const { password = "", username = "" } = server.firstUser ?? {};
    const env = {
      MILLRACE_BOOTSTRAP: server.url,
      MILLRACE_FINGERPRINT: server.fingerprint ?? "",
      MILLRACE_USER: username,
      MILLRACE_PASSWORD: password,
    };
    const add = (user: string) => millrace(["acls", "add", user, "read", "topic:orders"], { env });
    expect(await add("biling")).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("biling"),
      stderr: expect.stringContaining("biling"),
    });
    expect(await add("billing")).toMatchObject({ code: 0, stderr: "" });
    const weak = await millrace(["users", "create", "shop"], { env, input: "Pa$$w0rd" });
    expect(weak.code).not.toBe(0);
    expect(weak.stderr).toContain("at least 15 characters");
    expect(weak.stderr).not.toContain("Pa$$w0rd");
    expect(await admin.users.list()).toEqual([{ name: "admin" }, { name: "billing" }]);
  });

  it("says at the command line that a rule is stored which takes the right to list rules", async () => {
    await admin.acls.add([rule({ operation: "alter", resourceType: "cluster", name: "" })]);
    const env = {
      MILLRACE_BOOTSTRAP: server.url,
      MILLRACE_FINGERPRINT: server.fingerprint ?? "",
      MILLRACE_USER: "billing",
      MILLRACE_PASSWORD: PASSWORD,
    };
    const added = await millrace(["acls", "add", "*", "describe", "cluster", "--deny"], { env });
    expect(added).toMatchObject({ code: 0, stderr: expect.stringMatching(/is stored.*describe/s) });
  });

  it("lets nobody with few rights harm others, or see more than the rules show", async () => {
    await admin.acls.add([
      rule({ name: "*" }),
      rule({ effect: "deny", operation: "all", patternType: "prefixed", name: "secret" }),
      rule({ resourceType: "group", name: "b" }),
      rule({ operation: "create", patternType: "prefixed", name: "mal" }),
    ]);
    const billing = clientOf("billing");
    // The largest batch of any topic decides about the frames of all connections.
    await billing.admin().createTopic("malice", { config: { "max.message.bytes": 2 ** 31 - 1 } });
    const { password = "", username = "" } = server.firstUser ?? {};
    const producer = clientOf(username, password).producer();
    await producer.send({ topic: "secrets", value: "hidden" });
    await producer.send({ topic: "orders", value: "paid" });
    // A topic that the pattern matches and the user may not read keeps no other from it.
    const seen: (string | null)[] = [];
    const consumer = billing.consumer({ group: "b", topics: "*", from: "earliest" });
    const running = consumer.run((record) => void seen.push(record.text()));
    await expect.poll(() => seen, { timeout: 20_000 }).toEqual(["paid"]);
    await consumer.close();
    await running;
    const offsets = billing.consumer({ topics: "__consumer_offsets", from: "earliest" });
    const first = offsets[Symbol.asyncIterator]().next();
    expect(await failure(first)).toContain('lacks the permission "describe" on the cluster');
  });

  it("keeps delayed records and schemas from a user who may only watch the cluster", async () => {
    await admin.acls.add([
      rule({ name: "*" }),
      rule({ effect: "deny", name: "secrets" }),
      rule({ operation: "describe", resourceType: "cluster", name: "" }),
    ]);
    const { password = "", username = "" } = server.firstUser ?? {};
    const owner = clientOf(username, password);
    await owner.producer().send({ topic: "secrets", value: "hidden", delayMs: 3_600_000 });
    await owner.schemas.register("secrets-value", { schemaType: "AVRO", schema: '"int"' });
    for (const topics of ["__millrace_scheduled", "__millrace_schemas"]) {
      const records = clientOf("billing").consumer({ topics, from: "earliest" });
      const first = records[Symbol.asyncIterator]().next();
      expect(await failure(first)).toContain('lacks the permission "alter" on the cluster');
    }
  });

  it("ends a consumer whose right goes while it reads", async () => {
    await admin.acls.add([rule({}), rule({ operation: "write" })]);
    const billing = clientOf("billing");
    await billing.producer().send({ topic: "orders", value: "paid" });
    const seen: string[] = [];
    const reading = (async () => {
      for await (const record of billing.consumer({ topics: "orders", from: "earliest" })) {
        seen.push(record.text() ?? "");
        await admin.acls.add([rule({ effect: "deny" })]);
      }
    })();
    expect(await failure(reading)).toContain(
      'billing lacks the permission "read" on the topic orders',
    );
    expect(seen).toEqual(["paid"]);
  });

  it("ends a member of a group whose right goes, whether it is denied or taken away", async () => {
    const groups = rule({ resourceType: "group", name: "b", patternType: "prefixed" });
    const right = rule({});
    await admin.acls.add([right, groups, rule({ operation: "write", name: "secrets" })]);
    const billing = clientOf("billing");
    const { password = "", username = "" } = server.firstUser ?? {};
    await clientOf(username, password).producer().send({ topic: "orders", value: "paid" });
    const takeAway = {
      denied: () => admin.acls.add([rule({ effect: "deny", operation: "all", name: "*" })]),
      removed: () => admin.acls.remove([right]),
    };
    for (const [way, take] of Object.entries(takeAway).reverse()) {
      await admin.acls.add([right]);
      const topics = "orders";
      const running = billing.consumer({ group: `b-${way}`, topics, from: "earliest" });
      const seen: string[] = [];
      const run = running.run((record) => void seen.push(record.text() ?? ""));
      const reading = (async () => {
        for await (const record of billing.consumer({
          group: `b2-${way}`,
          topics,
          from: "earliest",
        })) {
          seen.push(record.text() ?? "");
        }
      })();
      const ends = [failure(run), failure(reading)];
      await expect.poll(() => seen, { timeout: 20_000 }).toEqual(["paid", "paid"]);
      await take();
      for (const end of ends) {
        expect(await end, way).toMatch(/billing lacks the permission "\w+" on the topic orders/);
      }
    }
  });

  it("answers whether a user may do something, and why", async () => {
    await admin.acls.add([rule({ name: "ord", patternType: "prefixed" })]);
    const question = { principal: "billing", operation: "read", resourceType: "topic" } as const;
    expect(await admin.acls.check({ ...question, name: "orders" })).toEqual({
      principal: "billing",
      isAllowed: true,
      reason: "an ACL allows it: billing read topic:ord*",
    });
    const own = clientOf("billing").admin().acls;
    expect(await own.check({ ...question, principal: null, name: "secrets" })).toMatchObject({
      principal: "billing",
      isAllowed: false,
    });
    expect(await failure(own.check({ ...question, principal: "admin", name: "x" }))).toContain(
      "lacks",
    );
  });

  it("has the same rules for Kafka's clients and tools", async () => {
    const kafkaOf = (username: string, password: string) =>
      new Kafka({
        brokers: [`127.0.0.1:${server.port}`],
        logLevel: logLevel.NOTHING,
        retry: { retries: 0 },
        ssl: { rejectUnauthorized: false },
        sasl: { mechanism: "scram-sha-256", username, password },
      });
    const { password = "", username = "" } = server.firstUser ?? {};
    const tool = kafkaOf(username, password).admin();
    const producer = kafkaOf("billing", PASSWORD).producer();
    closings.push(
      () => tool.disconnect(),
      () => producer.disconnect(),
    );
    await tool.connect();
    await producer.connect();
    const send = () => failure(producer.send({ topic: "orders", messages: [{ value: "paid" }] }));
    expect(await send()).toContain("Not authorized to access topics");
    const acl = {
      resourceType: AclResourceTypes.TOPIC,
      resourceName: "orders",
      resourcePatternType: ResourcePatternTypes.LITERAL,
      principal: "User:billing",
      host: "*",
      operation: AclOperationTypes.WRITE,
      permissionType: AclPermissionTypes.ALLOW,
    };
    await tool.createAcls({ acl: [acl] });
    expect(await send()).toBe("served");
    expect((await admin.acls.list()).rules).toContainEqual(rule({ operation: "write" }));
    const any = {
      resourceType: AclResourceTypes.ANY,
      resourcePatternType: ResourcePatternTypes.ANY,
      operation: AclOperationTypes.ANY,
      permissionType: AclPermissionTypes.ANY,
    };
    const { resources } = await tool.describeAcls(any);
    expect(resources).toMatchObject([
      { resourceName: "orders", acls: [{ principal: "User:billing" }] },
    ]);
    await tool.deleteAcls({ filters: [any] });
    expect(await send()).toContain("Not authorized");
    // Administrators stay.
    expect((await admin.acls.list()).rules).toHaveLength(1);
  });
});

describe("a queue with results", () => {
  const definition = defineQueue("orders", { result: json() });
  const grant = (operation: AclRule["operation"], name: string, resourceType = "topic") =>
    admin.acls.add([rule({ operation, name, resourceType })]);

  it("names the right that a worker or a caller lacks, before any job runs", async () => {
    await Promise.all(["orders-results", "orders-dead"].map((name) => admin.createTopic(name)));
    await Promise.all([
      grant("read", "orders"),
      grant("write", "orders"),
      grant("write", "orders-dead"),
    ]);
    await Promise.all([grant("read", "orders", "group"), grant("describe", "orders-results")]);
    const queue = clientOf("billing").queue(definition);
    const { jobId } = await queue.add(21);
    expect(await failure(queue.work(() => 0))).toContain("write topic:orders-results");
    expect(await failure(queue.result(jobId))).toContain("read topic:orders-results");

    await grant("write", "orders-results");
    void queue.work(({ data }) => 2 * data);
    await grant("read", "orders-results");
    expect(await queue.result(jobId)).toBe(42);
  });

  it("needs no further right without them", async () => {
    await admin.createTopic("orders-dead");
    await Promise.all([
      grant("read", "orders"),
      grant("write", "orders"),
      grant("write", "orders-dead"),
    ]);
    await grant("read", "orders", "group");
    const queue = clientOf("billing").queue(defineQueue("orders", { retry: { attempts: 1 } }));
    void queue.work((job) => (job.data === "bad" ? job.reject() : job.progress(1)));
    const jobs = [await queue.add("good", { delayMs: 1 }), await queue.add("bad")];
    const states = () =>
      Promise.all(
        [...jobs, { jobId: "none" }].map(async (it) => (await queue.job(it.jobId)).state),
      );
    await expect.poll(states).toEqual(["done", "failed", "unknown"]);
  });
});
