// A way to the test's server that can fail.

import { connect, createServer, type Socket } from "node:net";
import pg from "pg";
import { onTestFinished } from "vitest";

export interface Network {
  /** A pool whose connections take this way. */
  readonly pool: pg.Pool;
  /** `"refused"` closes each new connection, and `"silent"` keeps it open without a response. */
  state: "open" | "refused" | "silent";
  /** The present connections stay open and carry nothing, as when the server's machine loses power. */
  vanish(): void;
  /** The next request with this text arrives, and its connection is closed in place of the response. */
  cutAfter(text: string): void;
  /** The number of connections that the pool has not closed. */
  openCount(): number;
}

export async function networkTo(direct: pg.Pool, options: pg.PoolConfig = {}): Promise<Network> {
  const sockets = new Map<Socket, { isGone: boolean }>();
  let lastText: string | undefined;
  const server = createServer((near) => {
    const way = { isGone: network.state === "silent", isCut: false };
    const far = connect(`${direct.options.host}/.s.PGSQL.${direct.options.port}`);
    sockets.set(near, way);
    near.on("data", (bytes) => {
      if (lastText !== undefined && bytes.includes(lastText)) {
        [way.isCut, lastText] = [true, undefined];
      }
      return way.isGone || far.write(bytes);
    });
    far.on("data", (bytes) => (way.isCut ? near.destroy() : way.isGone || near.write(bytes)));
    near.on("error", () => undefined).on("close", () => sockets.delete(near) && far.destroy());
    far.on("error", () => undefined).on("close", () => way.isGone || near.destroy());
    if (network.state === "refused") {
      near.destroy();
    }
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as { port: number };
  const network: Network = {
    pool: new pg.Pool({ host: "127.0.0.1", port, ...options }).on("error", () => undefined),
    state: "open",
    vanish() {
      for (const way of sockets.values()) {
        way.isGone = true;
      }
    },
    cutAfter(text) {
      lastText = text;
    },
    openCount: () => sockets.size,
  };
  onTestFinished(async () => {
    server.close();
    for (const socket of sockets.keys()) {
      socket.destroy();
    }
    await network.pool.end();
  });
  return network;
}
