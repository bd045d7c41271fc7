// A user may change a retention without the right to see which records it holds.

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
