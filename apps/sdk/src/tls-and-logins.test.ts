// TLS and logins over real sockets. Bun and Deno run this file too, with their own `node:tls`.

import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createServer } from "node:tls";
import { silentLogger } from "@millrace/runtime";
import { createCertificate } from "@millrace/runtime/node";
import { type RunningServer, startServer } from "@millrace/server";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { Millrace } from "./index.js";

const directory = mkdtempSync(join(tmpdir(), "millrace-sdk-tls-"));
const validity = { days: 1, nowMs: Date.now() };
const authority = createCertificate({ name: "authority", ...validity });
const other = createCertificate({ name: "other", ...validity });
const own = createCertificate({
  name: "broker",
  hosts: ["127.0.0.1"],
  issuer: authority,
  ...validity,
});
const ca = authority.certificate;
const password = "a password of enough characters";
const fingerprintOf = ({ certificate }) => new X509Certificate(certificate).fingerprint256;
let server: RunningServer;

function file(name, text) {
  writeFileSync(join(directory, name), text, { mode: 0o600 });
  return join(directory, name);
}

async function withAdmin(options, work = (admin) => admin.listTopics({ timeoutMs: 20_000 })) {
  const client = new Millrace({ bootstrap: server.url, logger: silentLogger, ...options });
  try {
    return await work(client.admin());
  } finally {
    await client.close();
  }
}

beforeAll(async () => {
  server = await startServer({
    port: 0,
    dataDirectory: join(directory, "data"),
    logger: silentLogger,
    tlsCert: file("tls.pem", own.certificate + ca),
    tlsKey: file("tls.key", own.key),
    tlsClientCa: file("clients.pem", ca),
  });
  await withAdmin({ tls: { ca } }, (admin) => admin.users.create("alice", password));
});

afterAll(async () => {
  await server?.stop();
  rmSync(directory, { recursive: true, force: true });
});

it.each([
  ["its authority", { ca }],
  ["its fingerprint", { fingerprint: fingerprintOf(own) }],
  ["its authority's fingerprint", { fingerprint: fingerprintOf(authority) }],
])("trusts a broker by %s", async (_, tls) => {
  expect(server.url).toMatch(/^wss:/);
  expect(await withAdmin({ tls })).toEqual([]);
});

it.each([
  ["authority", { ca: other.certificate }],
  ["fingerprint", { fingerprint: fingerprintOf(other) }],
])("refuses a broker of another %s", async (_, tls) => {
  await expect(withAdmin({ tls })).rejects.toThrow(/certificate/);
});

it("refuses a server with a client's certificate of the pinned authority", async () => {
  const { certificate, key } = createCertificate({
    name: "till",
    hosts: ["127.0.0.1"],
    issuer: authority,
    isClient: true,
    ...validity,
  });
  const impostor = createServer({ cert: certificate + ca, key });
  await once(impostor.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void impostor.close());
  const bootstrap = `wss://127.0.0.1:${impostor.address().port}`;
  const tls = { fingerprint: fingerprintOf(authority) };
  await expect(withAdmin({ bootstrap, tls })).rejects.toThrow("is not for servers");
});

it("logs in with a password, a token and a certificate", async () => {
  const question = { principal: null, operation: "describe", resourceType: "cluster", name: "" };
  const userOf = async (admin) => (await admin.acls.check(question)).principal;
  const alice = { tls: { ca }, auth: { username: "alice", password } };
  const { owner, token } = await withAdmin(alice, (admin) => admin.tokens.create());
  expect(owner).toBe("alice");
  expect(await withAdmin({ tls: { ca }, auth: { token } }, userOf)).toBe("alice");
  const { certificate: cert, key } = createCertificate({
    name: "till",
    issuer: authority,
    ...validity,
    isClient: true,
  });
  expect(await withAdmin({ tls: { ca, cert, key } }, userOf)).toBe("till");
});

it("refuses a wrong password", async () => {
  const auth = { username: "alice", password: "another password of enough characters" };
  await expect(withAdmin({ tls: { ca }, auth })).rejects.toMatchObject({
    code: "SASL_AUTHENTICATION_FAILED",
  });
});
