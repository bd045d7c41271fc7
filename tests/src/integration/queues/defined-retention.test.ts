// A definition raises a retention that no operator has set.

import { defineQueue, json } from "millrace";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const DAY = 86_400_000;

async function retentionOf(client, topic) {
  const { config } = await client.admin().describeTopic(topic);
  return Number(config.find(({ key }) => key === "retention.ms").value);
}

it.each([
  ["retentionMs", "reports", {}],
  ["keepMs", "reports-results", { result: json() }],
])("%s raises the default and its own value, and lowers nothing", (option, topic, more) =>
  simulated(async ({ client, warnings }) => {
    const after = async (value) => {
      await client.queue(defineQueue("reports", { ...more, [option]: value })).ready();
      return await retentionOf(client, topic);
    };
    await after(undefined);
    expect(await after("30d")).toBe(30 * DAY);
    expect(await after("90d")).toBe(90 * DAY);
    expect(warnings).toEqual([]);
    expect(await after("10d")).toBe(90 * DAY);
    expect(warnings).toEqual([expect.stringContaining(`--set retention.ms=${10 * DAY}`)]);
    expect(await after(-1)).toBe(-1);
  }),
);

it("a starting worker raises the value with which a definition has created the topic", () =>
  simulated(async ({ client, sleep }) => {
    await client.queue(defineQueue("reports", { retentionMs: "1d" })).add(1);
    void client.queue(defineQueue("reports", { retentionMs: "2d" })).work(() => {});
    await sleep(5_000);
    expect(await retentionOf(client, "reports")).toBe(2 * DAY);
  }));

it.each(["created", "confirmed"])("a retention that an operator has %s stays", (how) =>
  simulated(async ({ client, warnings }) => {
    const config = { "retention.ms": DAY };
    if (how === "created") {
      await client.admin().createTopic("reports", { config });
    } else {
      await client.queue(defineQueue("reports", { retentionMs: "1d" })).ready();
      await client.admin().alterConfig({ topic: "reports" }, { set: config });
    }
    await client.queue(defineQueue("reports", { retentionMs: "2d" })).ready();
    expect(await retentionOf(client, "reports")).toBe(DAY);
    expect(warnings).toEqual([expect.stringContaining(`--set retention.ms=${2 * DAY}`)]);
  }),
);

it("a missing right fails only where there is something to raise", () =>
  simulated(async ({ client }) => {
    const admin = client.admin();
    const allow = (operation, resourceType, name, principal = "ANONYMOUS") => ({
      ...{ effect: "allow", patternType: "literal" },
      ...{ principal, operation, resourceType, name },
    });
    await admin.createTopic("own", { config: { "retention.ms": DAY } });
    await admin.createTopic("plain");
    await admin.users.create("root", "the superuser's password");
    await admin.acls.add([
      allow("all", "everything", "", "root"),
      allow("alter", "cluster", ""),
      ...["own", "plain"].map((name) => allow("write", "topic", name)),
    ]);
    await admin.acls.enforce();
    const ready = (name, retentionMs) => client.queue(defineQueue(name, { retentionMs })).ready();
    await ready("own", "90d");
    await ready("plain", "2d");
    await expect(ready("plain", "90d")).rejects.toMatchObject({
      code: "TOPIC_AUTHORIZATION_FAILED",
      message: expect.stringContaining("alterConfigs"),
    });
    await admin.acls.add(
      ["alterConfigs", "describeConfigs"].map((it) => allow(it, "topic", "plain")),
    );
    await ready("plain", "90d");
    expect(await retentionOf(client, "plain")).toBe(90 * DAY);
  }));
