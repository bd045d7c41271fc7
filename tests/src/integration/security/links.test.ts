// Signed links that name keys, as logins of the SDK.

import type { TokenRight } from "millrace";
import { Client } from "millrace/internal";
import { describe, expect, it } from "vitest";
import {
  alice,
  clientOf,
  enforceAcls,
  outcome,
  PASSWORD,
  startWithAlice,
  useScene,
} from "./scene.js";

useScene();

const onOrders = { resourceType: "topic", patternType: "literal", name: "orders" } as const;
const ofUser = { topic: "orders", keys: "u1/a" };

async function startSite(rights?: TokenRight[]) {
  const server = await startWithAlice();
  const owner = clientOf(server, { auth: alice });
  const admin = owner.admin();
  const created = await admin.tokens.create({ rights });
  const pageWith = (token: string | (() => Promise<string>)) =>
    clientOf(server, { auth: { token } });
  return { admin, created, owner, pageWith, tokens: pageWith(created.token).admin().tokens };
}

describe("a link that names keys", () => {
  it("shows only its topic, and has none of its token's other rights", async () => {
    const { admin, created, pageWith, tokens } = await startSite();
    await admin.createTopic("secrets");
    const { link } = await tokens.createLink(ofUser);
    const page = pageWith(link);
    expect((await page.admin().listTopics()).map(({ name }) => name)).toEqual(["orders"]);
    const whole = page.consumer({ topics: "orders" })[Symbol.asyncIterator]();
    await expect(whole.next()).rejects.toThrow("the option keys");
    expect(
      await outcome(page.producer().send({ topic: "orders", key: "u1/a", value: "x" })),
    ).toMatch(/AUTHORIZATION_FAILED/);
    await expect(
      page.key("orders", "u1/a").append({ value: "x" }, { expect: "any" }),
    ).rejects.toThrow("a link can only read");
    expect(await outcome(page.admin().tokens.createLink(ofUser))).toBe(
      "CLUSTER_AUTHORIZATION_FAILED",
    );
    expect(await outcome(page.admin().tokens.revoke(created.tokenId))).toBe(
      "CLUSTER_AUTHORIZATION_FAILED",
    );
    expect(await admin.tokens.list()).toHaveLength(1);
  });

  it("finds no record by its id, which can be another key's", async () => {
    const { pageWith, tokens } = await startSite();
    const admin = pageWith((await tokens.createLink(ofUser)).link).admin();
    expect(await outcome(admin.findRecord({ topic: "orders", recordId: "reminder-7" }))).toBe(
      "TOPIC_AUTHORIZATION_FAILED",
    );
  });

  it("is asked for again after the site has answered with an error page", async () => {
    const { pageWith, tokens } = await startSite();
    const { link } = await tokens.createLink({ ...ofUser, lifetimeMs: "3s" });
    let next = link;
    const page = pageWith(async () => next);
    await page.admin().listTopics();
    next = "<html>502 Bad Gateway</html>";
    await expect
      .poll(() => outcome(pageWith(link).admin().listTopics()), { interval: 300 })
      .toBe("SASL_AUTHENTICATION_FAILED");
    const connect = () =>
      outcome(
        Client.clusterOf(page).request(
          "any",
          "metadata",
          { topics: [], topicIds: [] },
          { channel: "new" },
        ),
      );
    expect(await connect()).toBe("CONNECTION_FAILED");
    next = (await tokens.createLink(ofUser)).link;
    expect(await connect()).toBe("served");
  });

  it("is refused once it is altered, has expired, or has lost its token", async () => {
    const { admin, created, pageWith, tokens } = await startSite();
    const logIn = (link: string) => outcome(pageWith(link).admin().listTopics());
    const brief = await tokens.createLink({ ...ofUser, lifetimeMs: "1s" });
    const { expiresAtMs, link } = await tokens.createLink({ ...ofUser, lifetimeMs: "2d" });
    expect(expiresAtMs).toBe(created.expiresAtMs);
    const other = await tokens.createLink({ topic: "orders", keys: "u2/a" });
    const [id, expiry, keys, signature] = link.split(".");
    for (const altered of [
      [id, `9${expiry}`, keys, signature],
      [id, expiry, other.link.split(".")[2], signature],
    ]) {
      expect(await logIn(altered.join("."))).toBe("SASL_AUTHENTICATION_FAILED");
    }
    await expect
      .poll(() => logIn(brief.link), { interval: 300 })
      .toBe("SASL_AUTHENTICATION_FAILED");
    expect(await logIn(link)).toBe("served");
    await admin.tokens.revoke(created.tokenId);
    expect(await logIn(link)).toBe("SASL_AUTHENTICATION_FAILED");
  });

  it("reads its keys as a log, a consumer and a table, and is renewed while it reads", async () => {
    const { admin, owner, pageWith, tokens } = await startSite();
    await admin.createTopic("inbox", {
      partitions: 3,
      config: { "key.index": "true", "cleanup.policy": "compact" },
    });
    const keys = ["u1", "everybody"];
    const send = (value: string) =>
      owner.producer().send(["u10", ...keys].map((key) => ({ topic: "inbox", key, value })));
    await send("1");
    const ends: number[] = [];
    const page = pageWith(async () => {
      const { expiresAtMs, link } = await tokens.createLink({
        topic: "inbox",
        keys,
        lifetimeMs: ends.length === 0 ? "4s" : "1h",
      });
      ends.push(expiresAtMs);
      return link;
    });
    const watch = page.key("inbox", "u1").watch();
    expect((await watch.next()).value?.text()).toBe("1");
    const table = page.table("inbox", { keys });
    await table.ready();
    expect(Object.fromEntries(table)).toEqual({ u1: 1, everybody: 1 });
    expect(await outcome(page.key("inbox", "u10").read())).toBe("TOPIC_AUTHORIZATION_FAILED");
    const greedy = page.consumer({ topics: "inbox", keys: ["u1", "u10"], from: "latest" });
    expect(await outcome(greedy[Symbol.asyncIterator]().next())).toBe("TOPIC_AUTHORIZATION_FAILED");
    await expect
      .poll(() => ends.length === 2 && Date.now() > ends[0], { timeout: 20_000 })
      .toBe(true);
    await send("2");
    expect((await watch.next()).value?.text()).toBe("2");
    await expect.poll(() => Object.fromEntries(table)).toEqual({ u1: 2, everybody: 2 });
  });

  it("reads only while its token's owner may read the topic", async () => {
    const { admin, owner, pageWith } = await startSite();
    await admin.createTopic("inbox", { config: { "key.index": "true" } });
    await admin.users.create("shop", PASSWORD);
    await enforceAcls(owner);
    const rule = { ...onOrders, name: "inbox", principal: "shop", operation: "read" } as const;
    await admin.acls.add([{ ...rule, effect: "allow" }]);
    const shop = pageWith((await admin.tokens.create({ owner: "shop" })).token);
    const { link } = await shop.admin().tokens.createLink({ topic: "inbox", keys: "u1" });
    const key = pageWith(link).key("inbox", "u1");
    expect(await outcome(key.read())).toBe("served");
    await admin.acls.add([{ ...rule, effect: "deny" }]);
    expect(await outcome(key.read())).toBe("TOPIC_AUTHORIZATION_FAILED");
  });

  it("is made only by a token that may read its keys", async () => {
    const right = { ...onOrders, operation: "readKeys", keyPrefix: "u1/" } as const;
    const { admin, tokens } = await startSite([right]);
    expect((await admin.tokens.list())[0]?.rights).toEqual([right]);
    expect(await outcome(admin.tokens.createLink(ofUser))).toBe("INVALID_REQUEST");
    for (const [change, expected] of [
      [{}, "served"],
      [{ keys: ["u1/a", "u2/a"] }, "TOPIC_AUTHORIZATION_FAILED"],
      [{ keys: "u1" }, "TOPIC_AUTHORIZATION_FAILED"],
      [{ topic: "missing" }, "TOPIC_AUTHORIZATION_FAILED"],
      [{ keys: undefined }, "INVALID_CONFIG_VALUE"],
      [{ keys: [] }, "INVALID_CONFIG_VALUE"],
      [{ keys: Array.from({ length: 101 }, () => "u1/") }, "INVALID_CONFIG_VALUE"],
      [{ keys: "u1/".repeat(700) }, "INVALID_CONFIG_VALUE"],
    ] as const) {
      expect([change, await outcome(tokens.createLink({ ...ofUser, ...change } as never))]).toEqual(
        [change, expected],
      );
    }
  });
});
