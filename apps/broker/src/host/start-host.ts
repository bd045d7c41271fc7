// `--nodes N`: the first node runs in this process, and supervises one process for each other.

import type { Logger } from "@millrace/runtime";
import type { StartNodeOptions } from "../node.js";
import type { RunningServer, ServerOptions } from "../server-types.js";
import { combinedHealth, combinedMetrics } from "./combined.js";
import { generated, SECRET_FILE } from "./host-directory.js";
import { type HostSettings, settingsOfNode } from "./node-settings.js";
import { SupervisedNode } from "./supervised-node.js";

type Siblings = NonNullable<StartNodeOptions["siblings"]>;

interface HostParts {
  readonly logger: Logger;
  /** The server's bin. */
  readonly program: URL;
  startFirst(options: ServerOptions, siblings: Siblings): Promise<RunningServer>;
}

/** Resolves when all nodes serve. @throws the error of the first node that cannot start */
export async function startHost(
  options: ServerOptions & HostSettings,
  { logger, program, startFirst }: HostParts,
): Promise<RunningServer> {
  const { clusterSecretFile: _, logger: ownLogger, signal, topics, ...given } = options;
  // A setting that does not fit fails here, before any file is written.
  settingsOfNode(given, 0);
  const shared: HostSettings = {
    // The other processes cannot use this one's logger.
    ...(ownLogger !== undefined && { logLevel: "warn" }),
    ...given,
    clusterSecret: given.clusterSecret ?? (await generated(given.dataDirectory, SECRET_FILE)),
    hostId: given.hostId ?? (await generated(given.dataDirectory, "host-id")),
  };
  const others = Array.from(
    { length: given.nodes - 1 },
    (_, index) => new SupervisedNode(settingsOfNode(shared, index + 1), program, logger),
  );
  const stopOthers = (): Promise<unknown> => Promise.all(others.map((node) => node.stop()));
  // The first node may be waiting for the vote of one that fails.
  const callingOff = new AbortController();
  const started = Promise.all(others.map((node) => node.started));
  started.catch((error: unknown) => callingOff.abort(error));
  signal?.addEventListener("abort", () => callingOff.abort(signal.reason), { once: true });
  const calledOff = new Promise<never>((_resolve, reject) => {
    callingOff.signal.addEventListener("abort", () => reject(callingOff.signal.reason));
  });
  calledOff.catch(() => undefined);
  try {
    const first = await startFirst(
      {
        ...settingsOfNode(shared, 0),
        ...(topics !== undefined && { topics }),
        signal: callingOff.signal,
      },
      {
        whenStarted: async () => void (await Promise.race([started, calledOff])),
        health: (own) =>
          combinedHealth(
            own,
            others.map(({ health }) => health),
          ),
        async metrics(own, withPartitions) {
          const texts = others.map(
            async (node) => [node.port ?? 0, await node.metrics(withPartitions)] as const,
          );
          return combinedMetrics([[given.port, own], ...(await Promise.all(texts))]);
        },
      },
    );
    return {
      ...first,
      stop: () => stopOthers().then(() => first.stop()),
      failed: first.failed.then((error) => stopOthers().then(() => error)),
    };
  } catch (error) {
    await stopOthers();
    throw callingOff.signal.reason ?? error;
  }
}
