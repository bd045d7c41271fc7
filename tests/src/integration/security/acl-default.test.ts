import {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  Kafka,
  logLevel,
  ResourcePatternTypes,
} from "kafkajs";
import { expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { alice, clientOf, outcome, PASSWORD, start, startWithAlice, useScene } from "./scene.js";

useScene();

const acl = { patternType: "literal", operation: "all" };
const superuser = {
  ...acl,
  principal: "alice",
  effect: "allow",
  resourceType: "everything",
  name: "",
};
const denial = { ...acl, principal: "bob", effect: "deny", resourceType: "topic", name: "orders" };
const bobAt = (server) =>
  clientOf(server, { auth: { username: "bob", password: PASSWORD } }).admin();
const codesOf = async (admin) =>
  (await admin.describeCluster()).problems.flatMap(({ code, severity }) =>
    severity === "notice" ? [] : code,
  );

it("a new cluster gets a superuser, and allows nothing to others", async () => {
  const server = await start({ requireLogin: true });
  const admin = clientOf(server, { auth: server.firstUser }).admin();
  await admin.users.create("bob", PASSWORD);
  expect(await outcome(bobAt(server).createTopic("mine"))).toBe("TOPIC_AUTHORIZATION_FAILED");
  expect(await codesOf(admin)).toEqual([]);
});

it("an open cluster with a superuser enforces ACLs when it requires logins", async () => {
  const open = await start();
  await clientOf(open).admin().users.create("alice", PASSWORD);
  await clientOf(open).admin().acls.add([superuser]);
  await open.stop();
  const server = await start({ requireLogin: true });
  expect(server.firstUser).toBeUndefined();
  expect(await clientOf(server, { auth: alice }).admin().acls.list()).toMatchObject({
    isEnforced: true,
    rules: [superuser],
  });
});

it("an existing cluster without users is given none", async () => {
  await (await start()).stop();
  expect((await start({ requireLogin: true })).firstUser).toBeUndefined();
});

it("in an undecided cluster, a user cannot get around their own denial", async () => {
  const server = await startWithAlice();
  const admin = clientOf(server, { auth: alice }).admin();
  await admin.users.create("bob", PASSWORD);
  await clientOf(server, { auth: alice })
    .producer()
    .send({ topic: "orders", value: "secret", delayMs: "1h" });
  await admin.acls.add([{ ...denial, principal: "*" }]);
  const bob = bobAt(server);
  await bob.users.create("carol", PASSWORD);
  await admin.acls.add([denial, { ...denial, effect: "allow", resourceType: "cluster", name: "" }]);
  await using delayLog = clientOf(server, {
    auth: { username: "bob", password: PASSWORD },
  }).consumer({ topics: "__millrace_scheduled" });
  for (const change of [
    () => bob.acls.remove([denial]),
    () => bob.acls.add([{ ...superuser, principal: "bob" }]),
    () => bob.acls.enforce(false),
    () => bob.users.create("dave", PASSWORD),
    () => bob.users.setPassword("alice", "another long password"),
    () => bob.tokens.create({ owner: "alice" }),
    () => Array.fromAsync(delayLog.records({ until: "end" })),
  ]) {
    await expect(change()).rejects.toMatchObject({
      code: "CLUSTER_AUTHORIZATION_FAILED",
      message: expect.stringContaining("--new-admin-password"),
    });
  }
  const check = (operation, resourceType = "cluster", name = "") =>
    admin.acls.check({ principal: "bob", operation, resourceType, name });
  const barred = { isAllowed: false, reason: expect.stringContaining("--new-admin-password") };
  expect(await check("alter")).toMatchObject(barred);
  expect(await check("read", "topic", "__millrace_scheduled")).toMatchObject(barred);
  expect((await check("describe")).isAllowed).toBe(true);
  expect(await outcome(bob.tokens.create({}))).toBe("served");
  await admin.acls.add([{ ...superuser, principal: "bob" }]);
  expect((await check("alter")).isAllowed).toBe(true);
  expect(await outcome(bob.acls.remove([denial]))).toBe("served");
});

it("in an undecided cluster, Kafka's tools do not lift a user's denial either", async () => {
  const server = await startWithAlice();
  const admin = clientOf(server, { auth: alice }).admin();
  await admin.users.create("bob", PASSWORD);
  await admin.acls.add([denial]);
  const tool = new Kafka({
    brokers: [`127.0.0.1:${server.port}`],
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
    sasl: { mechanism: "scram-sha-256", username: "bob", password: PASSWORD },
  }).admin();
  await tool.connect();
  await using _ = { [Symbol.asyncDispose]: () => tool.disconnect() };
  const rule = {
    resourceType: AclResourceTypes.TOPIC,
    resourceName: "orders",
    resourcePatternType: ResourcePatternTypes.LITERAL,
    principal: "User:bob",
    host: "*",
    operation: AclOperationTypes.ALL,
  };
  const refused = { type: "CLUSTER_AUTHORIZATION_FAILED" };
  await expect(
    tool.deleteAcls({ filters: [{ ...rule, permissionType: AclPermissionTypes.DENY }] }),
  ).rejects.toMatchObject(refused);
  await expect(
    tool.createAcls({ acl: [{ ...rule, permissionType: AclPermissionTypes.ALLOW }] }),
  ).rejects.toMatchObject(refused);
  expect((await admin.acls.list()).rules).toEqual([denial]);
});

it("an undecided cluster applies denials, and is unhealthy until the operator decides", async () => {
  const server = await startWithAlice();
  const admin = clientOf(server, { auth: alice }).admin();
  await admin.users.create("bob", PASSWORD);
  await admin.acls.add([denial]);
  const env = {
    MILLRACE_USER: "alice",
    MILLRACE_PASSWORD: PASSWORD,
    MILLRACE_BOOTSTRAP: server.url,
  };
  const added = await millrace(["acls", "add", "alice", "everything"], { env });
  expect(added.stderr).toContain("undecided");
  const bob = bobAt(server);
  await expect(bob.deleteTopic("orders")).rejects.toMatchObject({
    code: "TOPIC_AUTHORIZATION_FAILED",
    message: expect.stringContaining("millrace acls remove bob all topic:orders --deny"),
  });
  expect(await outcome(bob.createTopic("mine"))).toBe("served");
  const question = { principal: "bob", operation: "read", resourceType: "topic", name: "mine" };
  expect(await admin.acls.check(question)).toMatchObject({
    isAllowed: true,
    reason: expect.stringContaining("none allows it"),
  });
  expect(await codesOf(admin)).toEqual(["acls-undecided"]);

  await admin.acls.enforce(false);
  expect(await codesOf(admin)).toEqual([]);
  expect(await outcome(bob.deleteTopic("orders"))).toBe("served");
  await admin.acls.enforce();
  expect(await outcome(bob.deleteTopic("mine"))).toBe("TOPIC_AUTHORIZATION_FAILED");
});
