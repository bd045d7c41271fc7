// `millrace audit` as an administrator sees it.

import { expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { alice, clientOf, PASSWORD, startWithAlice, useScene } from "./scene.js";

useScene();

it("shows who changed what, as a table and as JSON, and of one user alone", async () => {
  const server = await startWithAlice();
  const env = {
    MILLRACE_BOOTSTRAP: server.url,
    MILLRACE_USER: "alice",
    MILLRACE_PASSWORD: PASSWORD,
  };
  const audit = (...options: string[]) => millrace(["audit", ...options], { env });
  await clientOf(server, { auth: alice }).admin().users.create("bob", "canary-9f2c-secret");
  await expect.poll(async () => (await audit()).stdout, { timeout: 30_000 }).toContain("bob");
  const { stdout } = await audit();
  expect(stdout).toMatch(/^Time +User +Token +From +Request +Outcome +What\n/);
  expect(stdout).toMatch(/ alice +- +127\.0\.0\.1 +alterUsers +done +create user:bob\n/);
  const json = await audit("--json");
  const events = json.stdout
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
  expect(events).toMatchObject([
    { principal: "alice", request: "authenticate", changes: ["login"] },
    { principal: "alice", request: "alterUsers" },
  ]);
  expect(json.stdout).not.toContain("canary");
  expect((await audit("--user", "bob")).stderr).toContain("There is nothing of bob");
});

it("finds a user's last events behind those of others", async () => {
  const server = await startWithAlice();
  const env = {
    MILLRACE_BOOTSTRAP: server.url,
    MILLRACE_USER: "alice",
    MILLRACE_PASSWORD: PASSWORD,
  };
  const admin = clientOf(server, { auth: alice }).admin();
  await admin.users.create("bob", PASSWORD);
  await clientOf(server, { auth: { username: "bob", password: PASSWORD } })
    .admin()
    .createTopic("of-bob");
  await admin.createTopic("of-alice");
  const audit = async (...options: string[]) =>
    (await millrace(["audit", "--from", "last:1", ...options], { env })).stdout;
  await expect.poll(() => audit(), { timeout: 30_000 }).toContain("of-alice");
  expect(await audit("--user", "bob")).toMatch(/^Time.*\n.*of-bob.*\n$/);
});
