import { connect, type Socket } from "node:net";
import { afterEach, describe, expect, it } from "vitest";
import { WebSocket } from "ws";
import type { Listener, ListenOptions } from "../../network.js";
import {
  RecordedConnection,
  testLimits,
  until,
} from "../../test-support/contract/network-subject.js";
import { nodeClock } from "../node-clock.js";
import { nodeNetwork } from "./node-network.js";

const MEBIBYTE = 1024 * 1024;
const violations: string[] = [];
const open: (() => void | Promise<void>)[] = [];

afterEach(async () => {
  violations.length = 0;
  for (const close of open.splice(0).reverse()) {
    await close();
  }
});

async function listen(
  limits: Partial<ListenOptions["limits"]> = {},
  overrides: Partial<Omit<ListenOptions, "limits">> = {},
): Promise<{ listener: Listener; accepted: RecordedConnection[] }> {
  const accepted: RecordedConnection[] = [];
  const listener = await nodeNetwork.listen({
    host: "127.0.0.1",
    port: 0,
    allowUpgrade: () => true,
    onConnection: (connection) => {
      const recorded = new RecordedConnection(connection);
      accepted.push(recorded);
      return recorded;
    },
    onHttpRequest: ({ path }) => ({ status: 200, body: `you asked for ${path}` }),
    onViolation: ({ reason }) => void violations.push(reason),
    ...overrides,
    limits: { ...testLimits, ...limits },
  });
  open.push(() => listener.close(0));
  return { listener, accepted };
}

const readsBody: ListenOptions["onHttpRequest"] = async (request) => {
  const body = await request.readBody?.(0x10000);
  return {
    status: 200,
    body: body?.length ? `${body.length} bytes` : `you asked for ${request.path}`,
  };
};

const post = (headers: string): string => `POST / HTTP/1.1\r\nHost: x\r\n${headers}\r\n\r\n`;

interface RawClient {
  readonly socket: Socket;
  text(): string;
  isClosed(): boolean;
}

/** A bare TCP client that says `head` first. */
function rawClient(listener: Listener, head = ""): RawClient {
  const socket = connect(listener.port, "127.0.0.1");
  let received = "";
  let closed = false;
  socket.on("data", (chunk) => {
    received += chunk.toString("latin1");
  });
  socket.on("close", () => {
    closed = true;
  });
  socket.on("error", () => {});
  socket.write(head);
  open.push(() => void socket.destroy());
  return { socket, text: () => received, isClosed: () => closed };
}

const upgradeRequest = [
  "GET / HTTP/1.1",
  "Host: x",
  "Connection: Upgrade",
  "Upgrade: websocket",
  "Sec-WebSocket-Version: 13",
  "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
  "Sec-WebSocket-Protocol: millrace.v1",
  "",
  "",
].join("\r\n");

async function upgraded(listener: Listener): Promise<RawClient> {
  const client = rawClient(listener, upgradeRequest);
  await until(nodeClock, () => client.text().includes("101"), "the upgrade");
  return client;
}

/** The start of a masked binary message that announces `bytes` (64 bit length). */
function announce(bytes: number): Buffer {
  const header = Buffer.alloc(14);
  header[0] = 0x82;
  header[1] = 0xff;
  header.writeUInt32BE(bytes, 6);
  return header;
}

/** Checks that the listener still serves an honest client. */
async function stillServes(listener: Listener): Promise<void> {
  const response = await fetch(`http://127.0.0.1:${listener.port}/health`);
  expect(await response.text()).toBe("you asked for /health");
}

describe("a listener and a hostile client", () => {
  it("refuses another sub-protocol, and none, with the reason", async () => {
    const { listener } = await listen();
    for (const line of ["Sec-WebSocket-Protocol: mqtt\r\n", ""]) {
      const request = upgradeRequest.replace("Sec-WebSocket-Protocol: millrace.v1\r\n", line);
      const client = rawClient(listener, request);
      await until(nodeClock, client.isClosed, "the refusal");
      expect(client.text()).toContain("HTTP/1.1 400");
      expect(client.text()).toContain("the WebSocket sub-protocol must be millrace.v1");
    }
    await stillServes(listener);
  });

  it.each(["", "GET / HTTP/1.1\r\n"])(
    "lets others in while 1,200 sockets say no more than %j",
    async (head) => {
      const { listener } = await listen({ maxConnections: 5 });
      const silent = Array.from({ length: 1_200 }, () => rawClient(listener, head));
      await until(
        nodeClock,
        () => silent.filter((client) => client.isClosed()).length >= 200,
        "the oldest to be cut",
      );
      await stillServes(listener);
      expect(silent.at(-1)?.isClosed()).toBe(false);
    },
  );

  it("takes the path and the host from a target that is a whole URL", async () => {
    const onHttpRequest = ({ headers, path }) => ({
      status: 200,
      body: `${headers.host} ${path}.`,
    });
    const { listener } = await listen({}, { onHttpRequest });
    const client = rawClient(listener, "GET http://b:1/livez?x=1 HTTP/1.1\r\nHost: a\r\n\r\n");
    await expect.poll(client.text).toContain("b:1 /livez?x=1.");
  });

  it("ends the pipelined streams of a client that leaves", async () => {
    const { listener } = await listen(
      {},
      {
        onHttpRequest: ({ path, signal }) => {
          const aborted = new Promise<void>((resolve) =>
            signal?.addEventListener("abort", () => resolve()),
          );
          async function* stream(): AsyncGenerator<string> {
            // A large chunk makes the response wait for the client to read.
            yield "x".repeat(path === "/large" ? 100_000 : 1);
            await aborted;
          }
          return { status: 200, body: "", stream: stream() };
        },
      },
    );
    const requests = ["/", "/", "/large"].map((path) => `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`);
    const client = rawClient(listener, requests.join(""));
    await until(nodeClock, () => listener.connectionCount === 3, "the streams");
    client.socket.destroy();
    await expect.poll(() => listener.connectionCount, { timeout: 5_000 }).toBe(0);
  });

  it("accepts the sub-protocol among others, and chooses it", async () => {
    const { listener } = await listen();
    const webSocket = new WebSocket(`ws://127.0.0.1:${listener.port}`, ["mqtt", "millrace.v1"]);
    open.push(() => webSocket.terminate());
    await until(nodeClock, () => webSocket.readyState === WebSocket.OPEN, "the connection");
    expect(webSocket.protocol).toBe("millrace.v1");
    expect(webSocket.extensions).toBe("");
  });

  it("closes a connection that sends text with 1003", async () => {
    const { listener, accepted } = await listen();
    const webSocket = new WebSocket(`ws://127.0.0.1:${listener.port}`, ["millrace.v1"]);
    let code = 0;
    webSocket.on("open", () => webSocket.send("text"));
    webSocket.on("close", (seen) => {
      code = seen;
    });
    await until(nodeClock, () => code !== 0, "the close");
    expect(code).toBe(1_003);
    expect(accepted[0]?.messages).toEqual([]);
    await stillServes(listener);
  });

  it("answers garbage, huge heads and huge bodies with 400, 431 and 413", async () => {
    const { listener } = await listen({}, { onHttpRequest: readsBody });
    const garbage = rawClient(listener, "\u0000\u0001\u0002 not HTTP\r\n\r\n");
    const head = rawClient(
      listener,
      `GET / HTTP/1.1\r\nHost: x\r\nX: ${"a".repeat(40_000)}\r\n\r\n`,
    );
    const body = rawClient(
      listener,
      "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 99999999\r\n\r\n",
    );
    await until(nodeClock, () => garbage.text() !== "" && head.text() !== "", "the answers");
    await until(nodeClock, () => body.text() !== "", "the answer");
    expect(garbage.text()).toContain("HTTP/1.1 400");
    expect(head.text()).toContain("HTTP/1.1 431");
    expect(body.text()).toContain("HTTP/1.1 413");
    await stillServes(listener);
  });

  it("serves requests that offer HTTP/2 or have a large head, on one connection", async () => {
    const { listener } = await listen({ keepAliveTimeoutMs: 65_000 }, { onHttpRequest: readsBody });
    const offer = "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk";
    const client = rawClient(listener);
    for (const [request, answer] of [
      [`GET /a HTTP/1.1\r\nHost: x\r\n${offer}\r\n\r\n`, "you asked for /a"],
      [`${post(`${offer}\r\nContent-Length: 3`)}abc`, "3 bytes"],
      [`${post(`${offer}\r\nTransfer-Encoding: chunked`)}2\r\nab\r\n0\r\n\r\n`, "2 bytes"],
      [`GET /b HTTP/1.1\r\nHost: x\r\nCookie: ${"a".repeat(30_000)}\r\n\r\n`, "you asked for /b"],
    ] as const) {
      client.socket.write(request);
      await until(nodeClock, () => client.text().endsWith(answer), answer);
    }
    expect(client.text()).toContain("Keep-Alive: timeout=65");
    expect(violations).toEqual([]);
  });

  it("answers a chunked body that grows too large with 413", async () => {
    const { listener } = await listen({}, { onHttpRequest: readsBody });
    const client = rawClient(
      listener,
      "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n",
    );
    const chunk = `4000\r\n${"a".repeat(0x4000)}\r\n`;
    client.socket.write(chunk.repeat(5));
    await until(nodeClock, () => client.text() !== "", "the answer");
    expect(client.text()).toContain("HTTP/1.1 413");
  });

  it("closes the connection instead of reading a body that the handler ignores", async () => {
    const { listener } = await listen();
    const client = rawClient(listener, post("Content-Length: 99999999"));
    await until(nodeClock, client.isClosed, "the close");
    expect(client.text()).toContain("HTTP/1.1 200");
  });

  it("lets a client finish sending a refused body, and serves nothing behind it", async () => {
    let requests = 0;
    const onHttpRequest: typeof readsBody = (request) => {
      requests++;
      return readsBody(request);
    };
    const { listener } = await listen({}, { onHttpRequest });
    const send = (data: string) =>
      new Promise((resolve, reject) => {
        const socket = connect({ port: listener.port, host: "127.0.0.1", allowHalfOpen: true });
        socket.on("error", reject).write(post(`Content-Length: ${8 * MEBIBYTE}`));
        socket.once("data", (answer) => {
          socket.on("close", () => resolve(String(answer))).end(data);
        });
      });
    const body = "a".repeat(8 * MEBIBYTE);
    for (const data of [body, body.slice(1), body + post("Content-Length: 0")]) {
      expect(await send(data)).toContain("HTTP/1.1 413");
    }
    await listener.close(0);
    expect([requests, violations]).toEqual([3, []]);
  });

  it("cuts a client that goes on sending a refused body", async () => {
    const { listener } = await listen({ handshakeTimeoutMs: 60_000 });
    const socket = connect({ port: listener.port, host: "127.0.0.1", allowHalfOpen: true });
    socket.on("error", () => {}).write(post("Content-Length: 99999999"));
    const trickle = setInterval(() => socket.write("a"), 50);
    open.push(() => clearInterval(trickle));
    await expect.poll(() => socket.destroyed, { timeout: 10_000 }).toBe(true);
  });

  it("invites a body only when it is within the limit", async () => {
    const { listener } = await listen({}, { onHttpRequest: readsBody });
    const small = rawClient(listener, post("Expect: 100-continue\r\nContent-Length: 2"));
    const large = rawClient(listener, post("Expect: 100-continue\r\nContent-Length: 999999"));
    await until(nodeClock, () => small.text().includes("100 Continue"), "the invitation");
    small.socket.write("ab");
    await until(nodeClock, () => small.text().includes("2 bytes") && large.isClosed(), "both");
    expect(large.text()).toMatch(/^HTTP\/1.1 413/);
  });

  it("bounds all bodies together, and has room again when their clients are gone", async () => {
    let failures = 0;
    const onHttpRequest: typeof readsBody = (request) =>
      Promise.resolve(readsBody(request)).catch((error) => {
        failures++;
        throw error;
      });
    const { listener } = await listen({ maxPartialBytes: 1500 }, { onHttpRequest });
    const unfinished = post("Content-Length: 2000") + "a".repeat(1000);
    const clients = [rawClient(listener, unfinished), rawClient(listener, unfinished)];
    await until(nodeClock, () => clients.some(({ text }) => text().includes(" 503 ")), "a refusal");
    for (const { socket } of clients) {
      socket.destroy();
    }
    await until(nodeClock, () => failures === 2, "the end of both requests");
    const next = rawClient(listener, post("Content-Length: 1000") + "a".repeat(1000));
    await until(nodeClock, () => next.text().includes("1000 bytes"), "the response");
  });

  it("cuts a client that never finishes its body", async () => {
    const { listener } = await listen({ handshakeTimeoutMs: 200 }, { onHttpRequest: readsBody });
    const client = rawClient(listener, `${post("Content-Length: 2")}a`);
    await until(nodeClock, client.isClosed, "the cut");
    expect(client.text()).toContain("HTTP/1.1 408");
  });

  it("answers a failing HTTP handler with 500 and reports it", async () => {
    const { listener } = await listen(
      {},
      {
        onHttpRequest: () => {
          throw new Error("a bug");
        },
      },
    );
    const response = await fetch(`http://127.0.0.1:${listener.port}/`);
    expect(response.status).toBe(500);
    expect(violations.some((reason) => reason.includes("a bug"))).toBe(true);
  });

  it("cuts a client that never finishes its request head, silent ones included", async () => {
    const { listener } = await listen({ handshakeTimeoutMs: 200 });
    const silent = rawClient(listener);
    const slow = rawClient(listener, "GET / HTTP/1.1\r\nHos");
    await until(nodeClock, () => silent.isClosed() && slow.isClosed(), "both cuts");
    await stillServes(listener);
  });

  it("cuts an unfinished message that makes no progress, and leaves the others", async () => {
    const { listener, accepted } = await listen({ partialMessageTimeoutMs: 200 });
    const stuck = await upgraded(listener);
    const honest = await upgraded(listener);
    stuck.socket.write(announce(1_000));
    await until(nodeClock, stuck.isClosed, "the cut");
    expect(violations.some((reason) => reason.includes("no progress"))).toBe(true);
    expect(accepted[0]?.closes[0]?.code).toBe(1_006);
    expect(honest.isClosed()).toBe(false);
    await stillServes(listener);
  });

  it("does not blame a connection for a pause of its own", async () => {
    const { listener, accepted } = await listen({ partialMessageTimeoutMs: 100 });
    const client = await upgraded(listener);
    client.socket.write(announce(1_000));
    await until(nodeClock, () => accepted.length === 1, "the connection");
    await nodeClock.sleep(20);
    accepted[0]?.connection.pauseReading();
    await nodeClock.sleep(300);
    expect(client.isClosed()).toBe(false);
    client.socket.write(Buffer.alloc(1_000));
    accepted[0]?.connection.resumeReading();
    await until(nodeClock, () => accepted[0]?.messages.length === 1, "the message");
  });

  it("has senders wait while all unfinished messages are too much, and takes them all in the end", async () => {
    const { listener, accepted } = await listen({
      maxFrameBytes: MEBIBYTE,
      maxPartialBytes: 4 * MEBIBYTE,
    });
    const clients = await Promise.all(Array.from({ length: 8 }, () => upgraded(listener)));
    for (const { socket } of clients) {
      socket.write(announce(MEBIBYTE));
      socket.write(Buffer.alloc(MEBIBYTE - 1));
    }
    await nodeClock.sleep(300);
    for (const { socket } of clients) {
      socket.write(Buffer.alloc(1));
    }
    const isServed = ({ messages }: RecordedConnection): boolean => messages.length === 1;
    await until(nodeClock, () => accepted.every(isServed), "all messages");
    expect(violations).toEqual([]);
  });

  it("takes a whole message while others fill the bound with unfinished ones", async () => {
    const { listener, accepted } = await listen({
      maxFrameBytes: MEBIBYTE,
      maxPartialBytes: 4 * MEBIBYTE,
      partialMessageTimeoutMs: 500,
    });
    const stuck = await Promise.all(Array.from({ length: 8 }, () => upgraded(listener)));
    for (const { socket } of stuck) {
      socket.write(announce(MEBIBYTE));
      socket.write(Buffer.alloc(MEBIBYTE - 1));
    }
    const honest = await upgraded(listener);
    honest.socket.write(announce(MEBIBYTE));
    honest.socket.write(Buffer.alloc(MEBIBYTE));
    await until(nodeClock, () => accepted[8]?.messages.length === 1, "the honest message");
    await until(nodeClock, () => stuck.every((client) => client.isClosed()), "the cuts");
    expect(honest.isClosed()).toBe(false);
  });

  it("refuses what a client announces beyond the limit before it arrives", async () => {
    const { listener, accepted } = await listen({ maxFrameBytes: 1_000 });
    const client = await upgraded(listener);
    client.socket.write(announce(2 ** 31));
    await until(nodeClock, () => (accepted[0]?.closes.length ?? 0) === 1, "the close");
    // A close frame with 1009 (0x03f1).
    expect(client.text()).toContain("\u0088\u0002\u0003\u00f1");
    expect(violations).toEqual(["a message exceeds 1000 bytes"]);
  });

  it("takes a thousand connections at once", async () => {
    const { listener } = await listen({ maxConnections: 1_000 });
    const clients = Array.from({ length: 1_000 }, () => rawClient(listener, upgradeRequest));
    const answered = (): boolean =>
      clients.every((client) => client.text() !== "" || client.isClosed());
    await until(nodeClock, answered, "all answers");
    expect(clients.every((client) => client.text().startsWith("HTTP/1.1 101"))).toBe(true);
    expect(listener.connectionCount).toBe(1_000);
    await stillServes(listener);
  });

  it("gives the reason of a refusal to the dialer", async () => {
    const { listener } = await listen({}, { allowUpgrade: () => "origin not allowed" });
    const work = nodeNetwork.dial(
      `ws://127.0.0.1:${listener.port}`,
      { maxFrameBytes: 1_000, connectTimeoutMs: 5_000 },
      () => ({ onMessage: () => {}, onClose: () => {} }),
    );
    await expect(work).rejects.toMatchObject({ code: "REJECTED", status: 403 });
    await expect(work).rejects.toThrow("origin not allowed");
  });
});

describe("a dialer and a server that does not answer", () => {
  it("gives up after its timeout", async () => {
    const { createServer } = await import("node:net");
    const server = createServer(() => {}).listen(0, "127.0.0.1");
    open.push(() => void server.close());
    await new Promise((resolve) => server.once("listening", resolve));
    const address = server.address();
    const port = typeof address === "object" && address !== null ? address.port : 0;
    const work = nodeNetwork.dial(
      `ws://127.0.0.1:${port}`,
      { maxFrameBytes: 1_000, connectTimeoutMs: 100 },
      () => ({ onMessage: () => {}, onClose: () => {} }),
    );
    await expect(work).rejects.toMatchObject({ code: "TIMEOUT" });
  });
});
