// The brokers of the floor (`floor/broker.ts`).

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { builtDirectory } from "../places.js";
import {
  freePort,
  type RunningServer,
  ServerProcess,
  type ServerRequest,
  whenAllUp,
} from "./server.js";

export async function startFloor(request: Omit<ServerRequest, "kind">): Promise<RunningServer> {
  const { brokers = 1, directory, logFile } = request;
  const main = join(builtDirectory, "floor", "broker.js");
  const ports = await Promise.all(Array.from({ length: brokers }, freePort));
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const servers = ports.map((port, index) => {
    const data = join(directory, `broker-${index}`);
    mkdirSync(data);
    const others = addresses.filter((_, other) => other !== index);
    return ServerProcess.spawn([process.execPath, main, data, String(port), ...others], {
      logFile,
    });
  });
  const stop = await whenAllUp(servers, (server, index) => server.listening(ports[index] ?? 0));
  const pids = servers.map(({ pid }) => pid);
  return { address: addresses.join(), pids, topicConfig: {}, stop };
}
