import { X509Certificate } from "node:crypto";
import { connect, type Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { afterEach, describe, expect, it } from "vitest";
import type { AcceptedConnection, Connection, Listener, ListeningNetwork } from "../../network.js";
import { networkContract } from "../../test-support/contract/index.js";
import {
  RecordedConnection,
  testLimits,
  until,
} from "../../test-support/contract/network-subject.js";
import { createNodeNetwork, nodeNetwork } from "../network/node-network.js";
import { nodeClock } from "../node-clock.js";
import { createCertificate } from "./certificates.js";
import type { TlsTrust } from "./tls-trust.js";

const made = { days: 30, nowMs: Date.now() };
const hosts = ["127.0.0.1", "::1"];
const authority = createCertificate({ name: "authority", ...made });
const foreign = createCertificate({ name: "foreign", ...made });

function identityFor(options: Partial<Parameters<typeof createCertificate>[0]> = {}) {
  const own = createCertificate({ name: "node", hosts, issuer: authority, ...made, ...options });
  return { key: own.key, certificate: own.certificate + authority.certificate };
}
const identity = identityFor();
const fingerprintOf = (pem: string): string => new X509Certificate(pem).fingerprint256;

describe("the Node network over TLS", () => {
  const secure = createNodeNetwork({ ca: authority.certificate });
  const network: ListeningNetwork = {
    dial: (url, options, attach) => secure.dial(url.replace(/^ws:/, "wss:"), options, attach),
    listen: (options) =>
      secure.listen({ ...options, tls: { identity: () => identity, allowsPlain: false } }),
  };
  networkContract(
    { describe, it, expect },
    { create: () => ({ network, peer: network, clock: nodeClock }) },
  );
});

const open: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of open.splice(0).reverse()) {
    await close();
  }
});

interface Served {
  readonly listener: Listener;
  readonly accepted: RecordedConnection<AcceptedConnection>[];
  readonly refused: string[];
}

async function serve({
  host = "127.0.0.1",
  allowsPlain = false,
  current = () => identity,
} = {}): Promise<Served> {
  const accepted: RecordedConnection<AcceptedConnection>[] = [];
  const refused: string[] = [];
  const accept = (connection: AcceptedConnection): RecordedConnection<AcceptedConnection> => {
    const recorded = new RecordedConnection(connection);
    accepted.push(recorded);
    recorded.whenMessage = (message) => connection.send([message]);
    return recorded;
  };
  const listener = await nodeNetwork.listen({
    host,
    port: 0,
    limits: { ...testLimits, handshakeTimeoutMs: 1_000 },
    tls: { identity: current, allowsPlain },
    allowUpgrade: () => true,
    onConnection: accept,
    onSizedConnection: accept,
    onHttpRequest: ({ isEncrypted }) => ({ status: 200, body: isEncrypted ? "secret" : "plain" }),
    onViolation: ({ reason }) => void refused.push(reason),
  });
  open.push(() => listener.close(0));
  return { listener, accepted, refused };
}

const limits = { maxFrameBytes: 1_000_000, connectTimeoutMs: 10_000 };

async function dial(
  { listener }: Served,
  trust: TlsTrust | undefined,
  { scheme = "wss", host = "127.0.0.1", takesAnyCertificate = false } = {},
): Promise<RecordedConnection> {
  let recorded: RecordedConnection | undefined;
  const attach = (connection: Connection): RecordedConnection => {
    recorded = new RecordedConnection(connection);
    return recorded;
  };
  const url = `${scheme}://${host}:${listener.port}`;
  await createNodeNetwork(trust).dial(url, { ...limits, takesAnyCertificate }, attach);
  return recorded as unknown as RecordedConnection;
}

const outcome = (dialing: Promise<unknown>): Promise<unknown> =>
  dialing.then(
    () => "connected",
    ({ code, message }: { code: string; message: string }) => `${code} ${message}`,
  );

describe("whom a dialer trusts", () => {
  it("is the authority that it was given, for names in the certificate and days that it covers", async () => {
    const { ca } = { ca: [foreign.certificate, authority.certificate] };
    expect(await outcome(dial(await serve(), { ca }))).toBe("connected");
    expect(await outcome(dial(await serve(), undefined))).toContain("UNTRUSTED");
    expect(await outcome(dial(await serve(), { ca: foreign.certificate }))).toContain("UNTRUSTED");
    const bad = {
      "another name": { hosts: ["broker.example"] },
      "too old": { nowMs: Date.now() - 90 * 86_400_000 },
      "not yet valid": { nowMs: Date.now() + 5 * 86_400_000 },
      "another authority": { issuer: foreign },
    };
    for (const [why, options] of Object.entries(bad)) {
      const current = identityFor(options);
      const served = await serve({ current: () => current });
      expect(await outcome(dial(served, { ca })), why).toContain(
        why === "another authority" ? "connected" : "UNTRUSTED",
      );
      const fingerprint = fingerprintOf(authority.certificate);
      expect(await outcome(dial(served, { fingerprint })), why).toContain("UNTRUSTED");
    }
  });

  it("is the fingerprint of the certificate or of its authority, however it is written", async () => {
    const own = fingerprintOf(identity.certificate);
    const all = [own, own.toLowerCase(), own.replaceAll(":", ""), `SHA256:${own}`];
    const fromOpenSsl = [`sha256 Fingerprint=${own}\n`, `SHA256 Fingerprint=${own}`];
    for (const fingerprint of [...all, ...fromOpenSsl, fingerprintOf(authority.certificate)]) {
      expect(await outcome(dial(await serve(), { fingerprint }))).toBe("connected");
    }
    const other = fingerprintOf(foreign.certificate);
    expect(await outcome(dial(await serve(), { fingerprint: other }))).toMatch(
      /^UNTRUSTED .* another fingerprint/,
    );
    // Anybody can send the authority's certificate behind one of their own.
    const forged = createCertificate({ name: "node", hosts, issuer: foreign, ...made });
    const chain = { key: forged.key, certificate: forged.certificate + authority.certificate };
    const fingerprint = fingerprintOf(authority.certificate);
    const served = await serve({ current: () => chain });
    expect(await outcome(dial(served, { fingerprint }))).toContain("UNTRUSTED");
  });

  it("is anyone, if the caller finds out by the binding, which both ends of one connection share", async () => {
    const served = await serve();
    const first = await dial(served, undefined, { takesAnyCertificate: true });
    const second = await dial(served, { ca: authority.certificate });
    const bindings = [first, second].map(({ connection }) => connection.security?.channelBinding);
    expect(first.connection.security?.isTrusted).toBe(false);
    expect(second.connection.security?.isTrusted).toBe(true);
    expect(bindings[0]).toHaveLength(32);
    expect(bindings[0]).not.toEqual(bindings[1]);
    expect(served.accepted.map(({ connection }) => connection.security?.channelBinding)).toEqual(
      bindings,
    );
  });
});

function connectRaw(port: number, host = "127.0.0.1"): { socket: Socket; received: string[] } {
  const received: string[] = [];
  const socket = connect({ host, port });
  socket.on("error", () => {}).on("data", (bytes) => received.push(bytes.toString("latin1")));
  open.push(() => socket.destroy());
  return { socket, received };
}

function handshake(port: number, options: ConnectionOptions = {}): Promise<string> {
  return new Promise((resolve) => {
    const socket = connectTls({ host: "127.0.0.1", port, rejectUnauthorized: false, ...options });
    open.push(() => socket.destroy());
    socket.on("error", () => resolve("refused"));
    socket.on("secureConnect", () => resolve(socket.getProtocol() ?? ""));
  });
}

describe("a listener with TLS", () => {
  it("speaks 1.3, also 1.2, and nothing older", async () => {
    const { listener } = await serve();
    expect(await handshake(listener.port)).toBe("TLSv1.3");
    expect(await handshake(listener.port, { maxVersion: "TLSv1.2" })).toBe("TLSv1.2");
    const old = { minVersion: "TLSv1", maxVersion: "TLSv1.1", ciphers: "ALL@SECLEVEL=0" } as const;
    expect(await handshake(listener.port, old)).toBe("refused");
  });

  it("serves messages with sizes and HTTP inside TLS", async () => {
    const { accepted, listener } = await serve();
    const kafka = connectTls({ host: "127.0.0.1", port: listener.port, ca: authority.certificate });
    open.push(() => kafka.destroy());
    const received: Buffer[] = [];
    kafka.on("data", (bytes) => received.push(bytes));
    const large = Buffer.alloc(200_004, 7);
    large.writeInt32BE(200_000);
    kafka.write(large);
    await until(nodeClock, () => Buffer.concat(received).length === large.length);
    expect(Buffer.concat(received).equals(large)).toBe(true);
    expect(accepted[0]?.connection.security).toBeDefined();
    const http = connectTls({ host: "127.0.0.1", port: listener.port, ca: authority.certificate });
    open.push(() => http.destroy());
    const answer = new Promise<string>((resolve) => http.once("data", (d) => resolve(String(d))));
    http.write("GET / HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n");
    expect(await answer).toContain("secret");
  });

  it("shows a new certificate from the next connection on", async () => {
    let current = identity;
    const served = await serve({ current: () => current });
    const old = await dial(served, { fingerprint: fingerprintOf(identity.certificate) });
    current = identityFor();
    const fingerprint = fingerprintOf(current.certificate);
    expect(await outcome(dial(served, { fingerprint }))).toBe("connected");
    old.connection.send([Uint8Array.of(1)]);
    await until(nodeClock, () => old.messages.length === 1);
  });

  it("outlives handshakes that are rubbish, break off, or never end", async () => {
    const { listener, refused } = await serve();
    const hello = Buffer.from([0x16, 3, 1, 0, 200, 1]);
    for (const bytes of [hello, Buffer.alloc(500, 0x16), Buffer.from([0x16])]) {
      const { socket } = connectRaw(listener.port);
      socket.write(bytes);
      await new Promise((resolve) => socket.once("close", resolve));
      const reset = connectRaw(listener.port).socket;
      reset.write(bytes, () => reset.resetAndDestroy());
      await new Promise((resolve) => reset.once("close", resolve));
    }
    const silent = connectTls({
      host: "127.0.0.1",
      port: listener.port,
      rejectUnauthorized: false,
    });
    silent.on("error", () => {});
    await new Promise((resolve) => silent.once("close", resolve));
    expect(refused.length).toBeGreaterThanOrEqual(3);
    expect(await handshake(listener.port)).toBe("TLSv1.3");
  });
});

/** An address of this machine that other machines would use; there is none in some sandboxes. */
const outside = Object.values(networkInterfaces())
  .flatMap((all) => all ?? [])
  .find(({ family, internal }) => family === "IPv4" && !internal)?.address;

describe("a connection without TLS to a listener with it", () => {
  it("is served from this machine, where a proxy may end TLS", async () => {
    const served = await serve();
    const { connection } = await dial(served, undefined, { scheme: "ws" });
    expect(connection.security).toBeUndefined();
    expect(served.accepted[0]?.connection.security).toBeUndefined();
  });

  it.skipIf(outside === undefined)("is refused from elsewhere, and told why", async () => {
    const served = await serve({ host: "0.0.0.0" });
    const told = await outcome(dial(served, undefined, { scheme: "ws", host: outside ?? "" }));
    expect(told).toMatch(/^REJECTED .* 426: .* write wss:/);
    const kafka = connectRaw(served.listener.port, outside);
    kafka.socket.write(Buffer.from([0, 0, 0, 1, 9]));
    await new Promise((resolve) => kafka.socket.once("close", resolve));
    expect(kafka.received).toEqual([]);
    expect(served.accepted).toEqual([]);
    expect(served.refused).toHaveLength(2);
  });

  it.skipIf(outside === undefined)("is served from elsewhere while that is allowed", async () => {
    const served = await serve({ host: "0.0.0.0", allowsPlain: true });
    const dialing = dial(served, undefined, { scheme: "ws", host: outside ?? "" });
    expect(await outcome(dialing)).toBe("connected");
  });

  it("says so when it is the listener that has none", async () => {
    const listener = await nodeNetwork.listen({
      host: "127.0.0.1",
      port: 0,
      limits: testLimits,
      allowUpgrade: () => true,
      onConnection: (connection) => new RecordedConnection(connection),
      onHttpRequest: () => ({ status: 404, body: "" }),
    });
    open.push(() => listener.close(0));
    const told = await outcome(dial({ listener, accepted: [], refused: [] }, undefined));
    expect(told).toMatch(/^UNREACHABLE .* write ws:/);
  });
});
