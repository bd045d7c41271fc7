// Signed links that name keys, as logins of the SDK.

import type { TokenRight } from "millrace";
import { describe, expect, it } from "vitest";
import { alice, clientOf, outcome, startWithAlice, useScene } from "./scene.js";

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
    expect(await outcome(page.admin().tokens.createLink(ofUser))).toBe(
      "CLUSTER_AUTHORIZATION_FAILED",
    );
    expect(await outcome(page.admin().tokens.revoke(created.tokenId))).toBe(
      "CLUSTER_AUTHORIZATION_FAILED",
    );
    expect(await admin.tokens.list()).toHaveLength(1);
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
