// The limits of links and of `readKeys` that no request of the SDK reaches.

import { isSame, splitLink, textBytes } from "@millrace/client-core";
import { expect, it } from "vitest";
import { World } from "../testing/simulated-broker.js";
import { createUsers, verifierOf } from "../testing/users.js";
import { signLink, userOfLink } from "./signed-links.js";

const tokenId = "mrt_0123456789abcdef";
const right = {
  operation: "readKeys",
  resourceType: "topic",
  patternType: "literal",
  name: "t",
  keyPrefix: "u1/",
};

const withToken = (test: (all) => Promise<void>) =>
  World.run(async ({ client, running, world }) => {
    const { controller } = running;
    const runtime = world.clientRuntime;
    await createUsers(world, running, { names: ["shop"] });
    const verifier = await verifierOf(runtime.compute, "secret");
    const create = (lifetimeMs: number) =>
      controller.submit("createToken", {
        tokenId,
        owner: "shop",
        lifetimeMs,
        verifier,
        rights: [right],
      });
    await create(600_000);
    const broker = { controller, runtime, freshMetadata: { whenCurrent: async () => {} } };
    const sign = (topic: string, key: string, on = broker) =>
      signLink(on, { loginName: tokenId }, { topic, keys: [textBytes(key)], lifetimeMs: 600_000 })
        .link;
    const logIn = (link: string) => {
      const { claims, signature } = splitLink(link);
      return userOfLink(broker, {
        claims,
        hasSignature: (own) => isSame(own, textBytes(signature)),
      });
    };
    await test({ broker, client, create, logIn, sign });
  });

it("keeps a correctly signed link within its token's rights and lifetime", () =>
  withToken(async ({ broker, create, logIn, sign }) => {
    for (const [topic, key] of [
      ["t", "u2/a"],
      ["other", "u1/a"],
      ["*", "u1/a"],
    ]) {
      await expect(logIn(sign(topic, key))).rejects.toThrow("its token may not read");
    }
    const link = sign("t", "u1/a");
    await broker.controller.submit("revokeToken", { tokenId });
    const { expiresAtMs } = await create(5_000);
    expect(await logIn(link)).toMatchObject({ expiresAtMs });
  }));
