// Millrace brokers as they are published: their binary, their defaults, one option for the log. Several are a cluster.

import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { checkout } from "../places.js";
import {
  freePort,
  type RunningServer,
  ServerProcess,
  type ServerRequest,
  whenAllUp,
} from "./server.js";

export async function startMillrace(request: ServerRequest): Promise<RunningServer> {
  const { brokers = 1, directory, durability, logFile, root = checkout } = request;
  const main = join(root, "apps", "broker", "dist", "main.cjs");
  const ports = await Promise.all(Array.from({ length: brokers }, freePort));
  const urls = ports.map((port) => `ws://127.0.0.1:${port}`);
  const secret = { MILLRACE_CLUSTER_SECRET: randomBytes(32).toString("base64") };
  const servers = ports.map((port, index) => {
    const data = join(directory, `broker-${index}`);
    const flags = [
      "--port",
      String(port),
      "--data-dir",
      data,
      "--log-level",
      "warn",
      ...(request.flags ?? []),
    ];
    const cluster = brokers === 1 ? [] : ["--join", urls.join(",")];
    return ServerProcess.spawn([process.execPath, main, ...flags, ...cluster], {
      logFile,
      ...(brokers === 1 ? {} : { env: secret }),
    });
  });
  const stop = await whenAllUp(servers, (server, index) => server.listening(ports[index] ?? 0));
  const flush = durability === "os" ? { flush: "os" } : {};
  return {
    address: urls[0] ?? "",
    pids: servers.map(({ pid }) => pid),
    topicConfig: flush,
    stop,
  };
}
