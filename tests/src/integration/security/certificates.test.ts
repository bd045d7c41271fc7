// Clients that log in by a certificate, in both protocols, and certificates that must let nobody in.

import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { get } from "node:https";
import { join } from "node:path";
import { type CertificateAndKey, createCertificate } from "@millrace/runtime/node";
import type { RunningServer, ServerOptions } from "@millrace/server";
import { Kafka, logLevel } from "kafkajs";
import type { MillraceOptions } from "millrace";
import { describe, expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import {
  alice,
  clientOf,
  closings,
  directory,
  outcome,
  startWithAlice,
  useScene,
} from "./scene.js";

useScene();

const DAY_MS = 86_400_000;
const made = { days: 30, nowMs: Date.now() };
const authority = createCertificate({ name: "authority", ...made });
const namesake = createCertificate({ name: "authority", ...made });
const broker = createCertificate({
  name: "broker",
  hosts: ["127.0.0.1"],
  issuer: authority,
  ...made,
});
const client = (
  name: string,
  options: Partial<Parameters<typeof createCertificate>[0]> = {},
): CertificateAndKey =>
  createCertificate({ name, isClient: true, issuer: authority, ...made, ...options });

/** Made by OpenSSL, for a hundred years. */
const testdata = <Name extends string>(name: Name) =>
  JSON.parse(
    readFileSync(
      new URL(`../../../../packages/runtime/src/node/tls/testdata/${name}.json`, import.meta.url),
      "utf8",
    ),
  ) as {
    readonly authority: string;
    /** What it has taken back. */
    readonly revocations: string;
    readonly shown: Readonly<Record<string, CertificateAndKey>>;
  };
const foreign = testdata("client-certificates");

async function file(name: string, text: string): Promise<string> {
  const path = join(directory, name);
  await writeFile(path, text);
  return path;
}

async function serve(options: ServerOptions = {}): Promise<RunningServer> {
  return startWithAlice({
    tlsCert: await file("broker.pem", broker.certificate),
    tlsKey: await file("broker.key", broker.key),
    tlsClientCa: await file("clients.pem", authority.certificate + foreign.authority),
    ...options,
  });
}

const tlsOf = ({ certificate: cert, key }: CertificateAndKey) => ({
  ca: authority.certificate,
  cert,
  key,
});

/** Resolves to the user that the broker takes the certificate's owner for. Rejects with a refusal. */
async function nameOf(server: RunningServer, shown: CertificateAndKey): Promise<string> {
  const { acls } = clientOf(server, { tls: tlsOf(shown) }).admin();
  const question = { operation: "read", resourceType: "topic", name: "orders" } as const;
  return (await acls.check({ ...question, principal: null })).principal;
}

describe("a certificate", () => {
  it("logs its owner in, in both protocols, and lets a password name another user", async () => {
    const server = await serve();
    const worker = client("worker");
    expect(await nameOf(server, worker)).toBe("worker");
    const own = clientOf(server, { tls: tlsOf(worker) });
    expect(await outcome(own.producer().send({ topic: "orders", value: "x" }))).toBe("served");
    // It would outlast the certificate.
    expect(await outcome(own.admin().tokens.create())).toBe("CLUSTER_AUTHORIZATION_FAILED");
    const kafka = new Kafka({
      brokers: [`127.0.0.1:${server.port}`],
      logLevel: logLevel.NOTHING,
      ssl: tlsOf(worker),
    }).admin();
    closings.push(() => kafka.disconnect());
    await kafka.connect();
    expect(await kafka.listTopics()).toContain("orders");
    const both = clientOf(server, { tls: tlsOf(worker), auth: alice });
    const question = { operation: "read", resourceType: "topic", name: "x" } as const;
    const asked = await both.admin().acls.check({ ...question, principal: null });
    expect(asked.principal).toBe("alice");
    const MILLRACE_BOOTSTRAP = server.url;
    const pem = await file("worker.pem", worker.certificate + worker.key);
    const ca = await file("ca.pem", authority.certificate);
    const listed = await millrace(["topics", "list", "--ca", ca, "--cert", pem], {
      env: { MILLRACE_BOOTSTRAP },
    });
    expect(listed.stdout).toContain("orders");
  });

  it("lets nobody in that is forged, old, for something else, or of an unclear name", async () => {
    const server = await serve();
    const [UNKNOWN_ISSUER, BAD_NAME] = ["UNABLE_TO_VERIFY_LEAF_SIGNATURE", "not a valid user name"];
    const other = createCertificate({ name: "other", ...made });
    const hostile: readonly (readonly [string, CertificateAndKey, reason: string])[] = [
      ["of another authority", client("worker", { issuer: other }), UNKNOWN_ISSUER],
      ["of an authority's namesake", client("worker", { issuer: namesake }), UNKNOWN_ISSUER],
      ["signed by itself", createCertificate({ name: "worker", ...made }), "is not accepted"],
      ["signed by another client", client("worker", { issuer: client("other") }), UNKNOWN_ISSUER],
      ["expired", client("worker", { nowMs: Date.now() - 31 * DAY_MS }), "CERT_HAS_EXPIRED"],
      ["not yet valid", client("worker", { nowMs: Date.now() + DAY_MS }), "CERT_NOT_YET_VALID"],
      ["for servers", client("worker", { isClient: false, hosts: ["worker"] }), "INVALID_PURPOSE"],
      ["with a comma", client("worker,CN=alice"), BAD_NAME],
      ["with a line feed", client("worker\nCN=alice"), BAD_NAME],
      ["with a NUL", client("alice\0.example"), BAD_NAME],
      ["with a space", client("a node of the cluster"), BAD_NAME],
      ["for all", client("*"), BAD_NAME],
      ["for those without a login", client("ANONYMOUS"), BAD_NAME],
      ["of a user with a password", client("alice"), "is a user with a password"],
      ["with two names", foreign.shown["two names"], "one cn, and has 2"],
      ["with two names in one", foreign.shown["two names in one"], "one cn, and has 2"],
      ["without a name", foreign.shown["no name"], "one cn, and has none"],
    ];
    for (const [what, shown, reason] of hostile) {
      await expect(nameOf(server, shown), what).rejects.toMatchObject({
        code: "SASL_AUTHENTICATION_FAILED",
        message: expect.stringContaining(reason),
      });
    }
    expect(await nameOf(server, foreign.shown["good"] as CertificateAndKey)).toBe("worker-7");
  });

  it("that one side does not accept ends the work at once, with what to do", async () => {
    const server = await serve();
    const send = (tls: MillraceOptions["tls"]): Promise<unknown> =>
      clientOf(server, { tls }).producer().send({ topic: "orders", value: "x" });
    const expired = client("worker", { nowMs: Date.now() - 31 * DAY_MS });
    await expect(send(tlsOf(expired))).rejects.toMatchObject({
      code: "SASL_AUTHENTICATION_FAILED",
      retriable: false,
      message: expect.stringContaining("CERT_HAS_EXPIRED"),
    });
    await expect(send(tlsOf(client("alice")))).rejects.toMatchObject({
      code: "SASL_AUTHENTICATION_FAILED",
      message: expect.stringContaining("password"),
    });
    await expect(send({ ca: namesake.certificate })).rejects.toMatchObject({
      code: "SSL_AUTHENTICATION_FAILED",
      retriable: false,
      message: expect.stringContaining("name the certificate authority"),
    });
    const { key } = client("other");
    const [cert, other] = [await file("a.pem", client("a").certificate), await file("b.key", key)];
    const typed = await millrace(["topics", "list", "--cert", cert, "--cert-key", other]);
    expect(typed).toMatchObject({ code: 64, stderr: expect.stringContaining("cannot be used") });
    expect(() => clientOf(server, { tls: { ...tlsOf(client("worker")), key } })).toThrow(
      /INVALID_CONFIG_VALUE: tls: .*key values mismatch/,
    );
  });

  it("can be renewed while its client runs", async () => {
    const server = await serve();
    const endsAtMs = Date.now() + 4_000;
    const first = tlsOf(client("worker", { nowMs: endsAtMs - DAY_MS, days: 1 }));
    const renewed = tlsOf(client("worker"));
    // A renewal writes one file after the other, and either can be missing for a moment.
    const renewal = [
      () => Promise.reject(new Error("ENOENT")),
      () => ({ ...first, key: renewed.key }),
    ];
    const tls = () => (Date.now() < endsAtMs - 1_000 ? first : (renewal.shift()?.() ?? renewed));
    const own = clientOf(server, { tls });
    const seen = new Set<string>();
    const consumer = own.consumer({ group: "billing", topics: ["orders"] });
    const running = consumer.run((record) => void seen.add(record.text()));
    const producer = own.producer();
    let count = 0;
    for (let afterRenewal = 0; afterRenewal < 5; afterRenewal += Number(renewal.length === 0)) {
      await Promise.race([running, producer.send({ topic: "orders", value: String(count++) })]);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    await Promise.race([running, expect.poll(() => seen.size, { timeout: 30_000 }).toBe(count)]);
  }, 60_000);

  it("lets nobody in any more that its authority has taken back", async () => {
    const { authority: clientCa, revocations, shown } = testdata("revoked-certificate");
    const server = await serve({
      tlsClientCa: await file("their-authority.pem", clientCa),
      tlsClientCrl: await file("revoked.pem", revocations),
    });
    expect(await nameOf(server, shown["kept"] as CertificateAndKey)).toBe("kept");
    const tls = tlsOf(shown["revoked"] as CertificateAndKey);
    const revoked = clientOf(server, { tls }).admin();
    await expect(revoked.listTopics()).rejects.toThrow("CERT_REVOKED");
  });

  it("can be demanded of everybody, and named by other fields", async () => {
    const server = await serve({ requireTlsClient: true, tlsClientUser: "{ou}.{cn}" });
    const good = foreign.shown["good"] as CertificateAndKey;
    expect(await nameOf(server, good)).toBe("billing.worker-7");
    const { ca } = tlsOf(good);
    const withPassword = clientOf(server, { tls: { ca }, auth: alice }).admin();
    expect(await outcome(withPassword.listTopics())).toBe("SASL_AUTHENTICATION_FAILED");
    const withBoth = clientOf(server, { tls: tlsOf(good), auth: alice }).admin();
    expect(await outcome(withBoth.listTopics())).toBe("served");
    const auth = `${alice.username}:${alice.password}`;
    const statusOf = (path: string, options: object) =>
      new Promise((resolve) => {
        const target = { host: "127.0.0.1", port: server.port, path, agent: false };
        get({ ...target, ...options }, (response) => resolve(response.resume().statusCode));
      });
    for (const path of ["/v1/topics/orders", "/subjects"]) {
      expect([await statusOf(path, { ca, auth }), await statusOf(path, tlsOf(good))]).toEqual([
        401, 200,
      ]);
    }
    expect(await statusOf("/metrics", { ca, auth })).toBe(200);
  });

  it("ends its connection when a user with a password gets the same name", async () => {
    const server = await serve();
    const worker = client("worker");
    const own = clientOf(server, { tls: tlsOf(worker) }).admin();
    expect(await outcome(own.listTopics())).toBe("served");
    const { ca } = tlsOf(worker);
    const admin = clientOf(server, { tls: { ca }, auth: alice }).admin();
    await admin.users.create("worker", "another-password-1");
    await expect.poll(() => outcome(own.listTopics())).toBe("SASL_AUTHENTICATION_FAILED");
  });
});
