// The whole seam on Node.

import { createConsoleLogger } from "../console-logger.js";
import type { Logger, LogLevel } from "../logger.js";
import { BufferPool } from "../pools/buffer-pool.js";
import type { ServerRuntime } from "../runtime.js";
import { nodeFileSystem } from "./files/node-file-system.js";
import { createNodeNetwork, nodeNetwork } from "./network/node-network.js";
import { nodeClock } from "./node-clock.js";
import { nodeCompute } from "./node-compute.js";
import { nodeContexts } from "./node-contexts.js";
import { nodeDiagnostics } from "./node-diagnostics.js";
import { createNodeRandom } from "./node-random.js";
import type { TlsSource } from "./tls/tls-trust.js";

export interface NodeRuntimeOptions {
  /** Default: warnings and worse, as text on standard error. */
  readonly logger?: Logger;
  /** The certificates that `wss:` connections trust. Default: the authorities that Node knows. */
  readonly tls?: TlsSource | undefined;
  /** @internal The bytes of free message buffers that are kept until the process is idle. Without it, 8 MiB are always kept. */
  readonly freeMessageBytes?: number | undefined;
}

/** A logger on standard error, which leaves standard output to what was asked for. */
export function createStderrLogger(
  options: { level?: LogLevel; format?: "json" | "text" } = {},
): Logger {
  return createConsoleLogger({
    level: options.level ?? "warn",
    format: options.format ?? "text",
    nowMs: nodeClock.nowMs,
    write: (line) => void process.stderr.write(`${line}\n`),
  });
}

/** @throws Error when `tls` holds what is no certificate, or no key for it */
export function createNodeRuntime(options: NodeRuntimeOptions = {}): ServerRuntime {
  const { freeMessageBytes: maxFreeBytes, tls } = options;
  const messages = maxFreeBytes ? new BufferPool({ maxFreeBytes, clock: nodeClock }) : undefined;
  return {
    clock: nodeClock,
    random: createNodeRandom(),
    fileSystem: nodeFileSystem,
    network: (tls ?? messages) === undefined ? nodeNetwork : createNodeNetwork(tls, messages),
    compute: nodeCompute,
    logger: options.logger ?? createStderrLogger(),
    diagnostics: nodeDiagnostics,
    contexts: nodeContexts,
    openObjectStore: async (url, signal) =>
      (await import("./objects/open-object-store.js")).openObjectStore(url, { signal }),
  };
}
