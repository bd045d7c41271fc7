// A TCP proxy on the loopback interface that delays all bytes, as a long link does. It does not
// model TCP's window.

import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

export async function startDelayProxy(port: number, roundTripMs: number) {
  const sockets = new Set<Socket>();
  const forward = (from: Socket, to: Socket): void => {
    sockets.add(from.setNoDelay(true));
    from.on("data", (bytes) => setTimeout(() => to.write(bytes), roundTripMs / 2));
    from.on("error", () => to.destroy());
    from.on("close", () => setTimeout(() => to.end(), roundTripMs / 2));
  };
  const server = createServer((near) => {
    const far = connect(port, "127.0.0.1");
    forward(near, far);
    forward(far, near);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const stop = (): void => {
    server.close();
    for (const socket of sockets) {
      socket.destroy();
    }
  };
  return { port: (server.address() as AddressInfo).port, stop };
}
