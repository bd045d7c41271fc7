// Users as their programs meet them: real servers, clients of both protocols, right and wrong passwords.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createCertificate } from "@millrace/runtime/node";
import type { RunningServer } from "@millrace/server";
import { Kafka, logLevel, type SASLOptions } from "kafkajs";
import type { Millrace, MillraceOptions } from "millrace";
import { describe, expect, it } from "vitest";
import {
  alice,
  clientOf,
  closings,
  directory,
  outcome,
  PASSWORD,
  start,
  startWithAlice,
  useScene,
} from "./scene.js";

useScene();

const send = (client: Millrace): Promise<unknown> =>
  client.producer().send({ topic: "orders", value: "paid" });

describe("a server that requires a login", () => {
  it("serves who knows the password, and nobody else", async () => {
    const server = await startWithAlice();
    expect(await outcome(send(clientOf(server, { auth: alice })))).toBe("served");
    const list = (options: Partial<MillraceOptions>) =>
      outcome(clientOf(server, options).admin({ timeoutMs: 5_000 }).listTopics());
    expect(await list({})).toBe("UNSUPPORTED_SASL_MECHANISM");
    for (const wrong of [
      { username: "alice", password: "wrong" },
      { username: "bob", password: PASSWORD },
      { username: "ALICE", password: PASSWORD },
      { username: "alice,r=x", password: PASSWORD },
    ]) {
      expect(await list({ auth: wrong }), wrong.username).toBe("SASL_AUTHENTICATION_FAILED");
    }
  });

  it("forgets who is deleted or has a new password, connections included", async () => {
    const server = await startWithAlice();
    const admin = clientOf(server, { auth: alice }).admin({ timeoutMs: 20_000 });
    await admin.users.create("bob", "bobs-first-password");
    expect(await admin.users.list()).toEqual([{ name: "alice" }, { name: "bob" }]);
    const bob = clientOf(server, { auth: { username: "bob", password: "bobs-first-password" } });
    expect(await outcome(bob.admin().listTopics())).toBe("served");
    const { tokenId } = await bob.admin().tokens.create();
    await bob.admin().tokens.create({ endsWithPassword: true });
    await admin.users.setPassword("bob", "another-password");
    expect(await admin.tokens.list()).toMatchObject([{ tokenId }]);
    const deadline = Date.now() + 60_000;
    let last: unknown = "served";
    while (last === "served" && Date.now() < deadline) {
      last = await outcome(bob.admin({ timeoutMs: 5_000 }).listTopics());
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    expect(last).toBe("SASL_AUTHENTICATION_FAILED");
    await admin.users.delete("bob");
    expect(await outcome(admin.users.delete("bob"))).toBe("RESOURCE_NOT_FOUND");
    expect(await outcome(admin.users.create("alice", PASSWORD))).toBe("DUPLICATE_RESOURCE");
    expect(await outcome(admin.users.create("a b", PASSWORD))).toBe("INVALID_REQUEST");
  });
});

describe("Kafka's clients at a server that requires a login", () => {
  async function connect(server: RunningServer, sasl?: SASLOptions, ca?: string): Promise<unknown> {
    const admin = new Kafka({
      brokers: [`127.0.0.1:${server.port}`],
      logLevel: logLevel.NOTHING,
      retry: { retries: 0 },
      ...(ca === undefined ? {} : { ssl: { ca } }),
      ...(sasl === undefined ? {} : { sasl }),
    }).admin();
    closings.push(() => admin.disconnect());
    await admin.connect();
    const topics = await admin.listTopics();
    return topics.filter((name) => name !== "__audit");
  }

  it("log in by SCRAM, and by PLAIN only inside TLS", async () => {
    const own = createCertificate({ name: "ca", days: 1, nowMs: Date.now() });
    const hosts = ["127.0.0.1"];
    const leaf = createCertificate({ name: "n", hosts, issuer: own, days: 1, nowMs: Date.now() });
    const [tlsCert, tlsKey] = [join(directory, "cert"), join(directory, "key")];
    await writeFile(tlsCert, leaf.certificate);
    await writeFile(tlsKey, leaf.key);
    const server = await startWithAlice({ tlsCert, tlsKey });
    // kafkajs writes into the object that it is given: each gets its own.
    const scram = (password = PASSWORD) =>
      ({ mechanism: "scram-sha-256", username: "alice", password }) as const;
    const plain = (password = PASSWORD) =>
      ({ mechanism: "plain", username: "alice", password }) as const;
    expect(await connect(server, scram())).toEqual(["orders"]);
    expect(await connect(server, scram(), own.certificate)).toEqual(["orders"]);
    expect(await connect(server, plain(), own.certificate)).toEqual(["orders"]);
    await expect(connect(server, plain())).rejects.toThrow("SASL mechanism");
    const refusal = "wrong user name";
    await expect(connect(server, scram("wrong"))).rejects.toThrow(refusal);
    await expect(connect(server, plain("wrong"), own.certificate)).rejects.toThrow(refusal);
    await expect(connect(server)).rejects.toMatchObject({ name: "KafkaJSConnectionClosedError" });
  });
});

describe("a server with --secure", () => {
  it("has a user whose password is told once, and an authority to know it by", async () => {
    const first = await start({ secure: true });
    expect(first.host).toBe("0.0.0.0");
    const { fingerprint = "", firstUser } = first;
    const auth = firstUser ?? { username: "", password: "" };
    expect(auth.username).toBe("admin");
    const list = (server: RunningServer, options: Partial<MillraceOptions>) =>
      outcome(clientOf(server, options).admin({ timeoutMs: 5_000 }).listTopics());
    expect(await list(first, { auth, tls: { fingerprint } })).toBe("served");
    expect(await list(first, { tls: { fingerprint } })).toBe("UNSUPPORTED_SASL_MECHANISM");
    expect(await list(first, { auth })).toBe("SSL_AUTHENTICATION_FAILED");
    await first.stop();
    const second = await start({ secure: true });
    expect(second.firstUser).toBeUndefined();
    expect(second.fingerprint).toBe(fingerprint);
    expect(await list(second, { auth, tls: { fingerprint } })).toBe("served");
    await second.stop();
    const third = await start({ secure: true, newAdminPassword: true });
    const { firstUser: renewed = auth } = third;
    expect(await list(third, { auth, tls: { fingerprint } })).toBe("SASL_AUTHENTICATION_FAILED");
    expect(await list(third, { auth: renewed, tls: { fingerprint } })).toBe("served");
  });
});
