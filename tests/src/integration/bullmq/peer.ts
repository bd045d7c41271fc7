// Real BullMQ, on a Redis of its own. It is installed at its first use, because only the full run needs it.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePort } from "../../support/process/ports.js";

export const BULLMQ_VERSION = "6.9.0";
const packages = [`bullmq@${BULLMQ_VERSION}`, "ioredis@6.0.0"];
const folder = fileURLToPath(
  new URL(`../../../../node_modules/.cache/bullmq-${BULLMQ_VERSION}`, import.meta.url),
);

export function loadBullMq(): unknown {
  // npm writes the lock file last.
  if (!existsSync(join(folder, "package-lock.json"))) {
    const options = ["--ignore-scripts", "--no-audit", "--no-fund"];
    execFileSync("npm", ["install", "--prefix", folder, ...options, ...packages]);
  }
  return createRequire(join(folder, "package.json"))("bullmq");
}

export interface Redis {
  readonly connection: { readonly host: string; readonly port: number };
  stop(): Promise<void>;
}

/** Starts a server without files, on a free port of the loopback address. */
export async function startRedis(): Promise<Redis> {
  const connection = { host: "127.0.0.1", port: await freePort() };
  const flags = ["--bind", connection.host, "--port", `${connection.port}`, "--save", ""];
  const server = spawn("redis-server", flags, { stdio: ["ignore", "pipe", "inherit"] });
  const closed = once(server, "close");
  let log = "";
  await new Promise<void>((resolve, reject) => {
    server.stdout.on("data", (text: Buffer) => {
      log += text;
      if (log.includes("Ready to accept connections")) {
        resolve();
      }
    });
    closed.then(() => reject(new Error(`redis-server has ended: ${log}`)), reject);
  });
  return {
    connection,
    async stop() {
      server.kill();
      await closed;
    },
  };
}
