// A plan needs no rights of its own, and shows nothing that its user may not describe.

import { expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { alice, clientOf, enforceAcls, PASSWORD, startWithAlice, useScene } from "./scene.js";

useScene();

it.each([
  ["alterConfigs", "topics alter orders --set retention.ms=1 --yes"],
  ["delete", "topics delete orders --yes"],
] as const)("the right %s is enough for %s", async (operation, line) => {
  const server = await startWithAlice();
  const client = clientOf(server, { auth: alice });
  await enforceAcls(client);
  const admin = client.admin();
  await client.producer().send({ topic: "orders", value: "1" });
  await admin.alterGroupOffsets("secret", [{ topic: "orders", partition: 0, offset: 0 }]);
  await admin.users.create("bob", PASSWORD);
  await admin.acls.add([
    {
      principal: "bob",
      effect: "allow",
      operation,
      resourceType: "topic",
      name: "orders",
      patternType: "literal",
    },
  ]);
  const env = { MILLRACE_USER: "bob", MILLRACE_PASSWORD: PASSWORD };
  const result = await millrace([...line.split(" "), "-b", server.url], { env });
  expect(result).toMatchObject({ code: 0, stderr: expect.stringContaining("deletes") });
  expect(result.stderr).not.toContain("secret");
});
