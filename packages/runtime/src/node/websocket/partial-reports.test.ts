import { once } from "node:events";
import type { Socket } from "node:net";
import { expect, it } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import type { Connection, ConnectionEvents } from "../../network.js";
import { createNodeRuntime } from "../node-runtime.js";
import { DialedConnection } from "./dialed-connection.js";

const dialers: Record<string, (url: string, events: ConnectionEvents) => Promise<Connection>> = {
  "a direct socket": (url, events) =>
    createNodeRuntime().network.dial(
      url,
      { maxFrameBytes: 100, connectTimeoutMs: 60_000 },
      () => events,
    ),
  "a stream, as under TLS": async (url, events) => {
    const webSocket = new WebSocket(url);
    const [[{ socket }]] = await Promise.all([once(webSocket, "upgrade"), once(webSocket, "open")]);
    const connection = new DialedConnection({ webSocket, socket, direct: undefined });
    connection.attach(events);
    return connection;
  },
};

it.each(Object.keys(dialers))("reports a part of a message, and no ping, from %s", async (name) => {
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  await once(server, "listening");
  const accepted = once(server, "connection");
  const seen: string[] = [];
  const connection = await dialers[name](`ws://127.0.0.1:${server.address().port}`, {
    onPartial: () => seen.push("partial"),
    onMessage: () => seen.push("message"),
    onClose: () => {},
  });
  try {
    const [peer, { socket }] = (await accepted) as [WebSocket, { socket: Socket }];
    peer.ping();
    await once(peer, "pong");
    expect(seen).toEqual([]);
    socket.write(Uint8Array.of(0x82, 2, 7));
    await expect.poll(() => seen).toEqual(["partial"]);
    socket.write(Uint8Array.of(8));
    await expect.poll(() => seen).toEqual(["partial", "message"]);
  } finally {
    connection.terminate();
    server.close();
  }
});
