// A user may end a hold without the right to see which records it keeps.

import { defineQueue } from "millrace";
import { expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { clientOf, PASSWORD, start, useScene } from "./scene.js";

useScene();

it("a script needs --yes for a retention whose held records cannot be counted", async () => {
  const server = await start({ requireLogin: true });
  const admin = clientOf(server, { auth: server.firstUser }).admin();
  await admin.createTopic("orders");
  await admin.users.create("ops", PASSWORD);
  const topic = { resourceType: "topic", patternType: "literal", name: "orders" };
  await admin.acls.add([
    { ...topic, principal: "ops", effect: "allow", operation: "alterConfigs" },
  ]);
  const env = { MILLRACE_USER: "ops", MILLRACE_PASSWORD: PASSWORD };
  const alter = (...flags) =>
    millrace(["topics", "alter", "orders", "-b", server.url, "--set", ...flags], { env });
  expect((await alter("retention.ms=14d")).stderr).toMatch(/not be counted.*--yes/s);
  expect((await alter("retention.ms=14d", "--yes")).code).toBe(0);
  expect((await alter("max.message.bytes=2000000")).code).toBe(0);
});

it("so does one that ends the holds in topics that it cannot see", async () => {
  const server = await start({ requireLogin: true });
  const client = clientOf(server, { auth: server.firstUser });
  const admin = client.admin();
  await client.queue(defineQueue("reports")).add(1);
  await admin.users.create("ops", PASSWORD);
  const rule = { patternType: "literal", principal: "ops", effect: "allow", operation: "all" };
  await admin.acls.add([
    { ...rule, resourceType: "group", name: "reports" },
    { ...rule, resourceType: "cluster", name: "" },
  ]);
  const env = { MILLRACE_USER: "ops", MILLRACE_PASSWORD: PASSWORD };
  const run = (command) => millrace([...command.split(" "), "-b", server.url], { env });
  const commands = ["queues keep-unfinished reports --off", "config set log.retention.ms=14d"];
  for (const command of commands) {
    expect.soft((await run(command)).stderr, command).toMatch(/not be counted.*--yes/s);
  }
  await admin.acls.add([{ ...rule, resourceType: "topic", name: "*", operation: "describe" }]);
  for (const command of commands) {
    expect(await run(command), command).toMatchObject({ code: 0 });
  }
});
