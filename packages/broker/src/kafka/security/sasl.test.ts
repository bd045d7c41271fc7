import { createHash, createHmac, pbkdf2Sync } from "node:crypto";
import { parseVerifier, storedVerifier } from "@millrace/controller";
import { errorCode } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { KafkaClient } from "../../testing/kafka-client.js";
import { World } from "../../testing/simulated-broker.js";
import { changePassword, createUsers, logIn, PASSWORD } from "../../testing/users.js";

type Bits = 256 | 512;
const numbers = { 256: 1, 512: 2 };
const salted = (bits: Bits, password: string, salt: Uint8Array, iterations: number) =>
  pbkdf2Sync(password, salt, iterations, bits / 8, `sha${bits}`);

/** RFC 5802 with Node's own hashes. Returns the client, or undefined if the login failed. */
async function scram(
  world: World,
  { bits = 256 as Bits, version = 1, user = "alice", password = PASSWORD, noncePrefix = "" },
) {
  const kafka = await KafkaClient.open(world.clientRuntime.network);
  await kafka.request("saslHandshake", { mechanism: `SCRAM-SHA-${bits}` }, version);
  const exchange = async (text: string) => {
    const authBytes = Buffer.from(text);
    const answer =
      version === 0
        ? await kafka.exchange(authBytes).catch(() => [])
        : (await kafka.request("saslAuthenticate", { authBytes })).authBytes;
    return Buffer.from(answer).toString();
  };
  const hmac = (key: Uint8Array, text: string) =>
    createHmac(`sha${bits}`, key).update(text).digest();
  const first = `n=${user},r=0123456789`;
  const challenge = await exchange(`n,,${first}`);
  const [nonce, salt = "", iterations] = challenge.split(",").map((part) => part.slice(2));
  const key = salted(bits, password, Buffer.from(salt, "base64"), Number(iterations));
  const last = `c=biws,r=${noncePrefix}${nonce}`;
  const all = `${first},${challenge},${last}`;
  const clientKey = hmac(key, "Client Key");
  const signature = hmac(createHash(`sha${bits}`).update(clientKey).digest(), all);
  const proof = Buffer.from(clientKey.map((byte, at) => byte ^ (signature[at] ?? 0)));
  const answer = await exchange(`${last},p=${proof.toString("base64")}`);
  const expected = `v=${hmac(hmac(key, "Server Key"), all).toString("base64")}`;
  return answer === expected ? kafka : undefined;
}

function upsertion(name: string, bits: Bits) {
  const salt = new Uint8Array(24).fill(7);
  const saltedPassword = salted(bits, PASSWORD, salt, 4096);
  return { name, mechanism: numbers[bits], iterations: 4096, salt, saltedPassword };
}

async function alter(world: World, changes: { upsertions?: object[]; deletions?: object[] }) {
  const kafka = await KafkaClient.open(world.clientRuntime.network);
  const request = { upsertions: [], deletions: [], ...changes } as never;
  const { results } = await kafka.request("alterUserScramCredentials", request);
  return results.map((result) => result.errorCode);
}

const withLogin = (body: (world: World) => Promise<void>) => {
  const world = new World();
  return world.simulation.run(async () => {
    await createUsers(world, await world.start({}, { requiresLogin: true }), {
      names: ["alice"],
    });
    await body(world);
  });
};

it("takes a request above 16 KiB only after the login", () =>
  withLogin(async (world) => {
    const large = { clientSoftwareName: "x".repeat(20_000), clientSoftwareVersion: "1" };
    const unauthenticated = await KafkaClient.open(world.clientRuntime.network);
    await expect(unauthenticated.request("apiVersions", large, 3)).rejects.toThrow("closed");
    const alice = await scram(world, {});
    await expect(alice.request("apiVersions", large, 3)).resolves.toHaveProperty("apiKeys");
  }));

describe("after SaslHandshake 0", () => {
  it("a client logs in with bare tokens, and goes on with requests", () =>
    withLogin(async (world) => {
      const kafka = await scram(world, { version: 0 });
      expect((await kafka?.request("metadata", { topics: [] }))?.brokers).toHaveLength(1);
    }));

  it("a failed login closes the connection, and the log names the client and the cause", () =>
    withLogin(async (world) => {
      expect(await scram(world, { version: 0, noncePrefix: "0123456789" })).toBeUndefined();
      expect(world.logLines).toContainEqual(
        expect.stringMatching(/2\.6\.1.*"clientId":"test".*saslAuthenticate/),
      );
      expect(await scram(world, { version: 0, password: "wrong" })).toBeUndefined();
    }));
});

describe("credentials from Kafka's tools", () => {
  it("work for their own mechanism only", () =>
    World.run(async ({ running, world }) => {
      expect(await alter(world, { upsertions: [upsertion("alice", 512)] })).toEqual([0]);
      expect(await scram(world, { bits: 512 })).toBeDefined();
      expect(await scram(world, { bits: 512, password: "wrong" })).toBeUndefined();
      expect(await scram(world, { bits: 256 })).toBeUndefined();
      // A release that knows only SHA-256 finds a key that no proof fits.
      const stored = parseVerifier(storedVerifier(running.controller.image, "alice") ?? "");
      expect(stored.storedKey).toBe("");
      expect(await alter(world, { upsertions: [upsertion("alice", 256)] })).toEqual([0]);
      await logIn(world, await world.client(), "alice");
      expect(await alter(world, { deletions: [{ name: "alice", mechanism: 2 }] })).toEqual([0]);
      expect(await scram(world, { bits: 512 })).toBeUndefined();
      expect(await alter(world, { deletions: [{ name: "alice", mechanism: 1 }] })).toEqual([0]);
      expect(storedVerifier(running.controller.image, "alice")).toBeUndefined();
    }));

  it("are both kept when two requests set them at once, and end with a new password", () =>
    World.run(async ({ running, world }) => {
      const both = ([256, 512] as const).map((bits) =>
        alter(world, { upsertions: [upsertion("alice", bits)] }),
      );
      expect(await Promise.all(both)).toEqual([[0], [0]]);
      expect(await scram(world, { bits: 256 })).toBeDefined();
      expect(await scram(world, { bits: 512 })).toBeDefined();
      await changePassword(world, running, "alice", "another-long-password");
      expect(await scram(world, { bits: 512 })).toBeUndefined();
    }));

  it("are refused one user at a time", () =>
    World.run(async ({ world }) => {
      const upsertions = [
        { ...upsertion("short", 512), saltedPassword: new Uint8Array(32) },
        upsertion("no name", 256),
        upsertion("fine", 256),
      ];
      expect(await alter(world, { upsertions })).toEqual([93, errorCode("INVALID_REQUEST"), 0]);
    }));
});
