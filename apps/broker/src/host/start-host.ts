// `--nodes N`: the first node runs in this process, and supervises one process for each other.

import { linkSignals, underSignal } from "@millrace/client-core";
import type { Logger } from "@millrace/runtime";
import type { StartNodeOptions } from "../node.js";
import type { RunningServer, ServerOptions } from "../server-types.js";
import { combinedHealth, combinedMetrics } from "./combined.js";
import { generated, SECRET_FILE } from "./host-directory.js";
import { type HostSettings, settingsOfNode } from "./node-settings.js";
import { retireNodes } from "./retire-nodes.js";
import { SupervisedNode } from "./supervised-node.js";

type Siblings = NonNullable<StartNodeOptions["siblings"]>;

interface HostParts {
  readonly logger: Logger;
  /** The server's bin. */
  readonly program: URL;
  /** Nodes with data start even beyond `--nodes`, to hand over their partitions. */
  readonly storedNodes: number;
  startFirst(options: ServerOptions, siblings: Siblings): Promise<RunningServer>;
}

/** Resolves when all nodes serve. @throws the error of the first node that cannot start */
export async function startHost(
  options: ServerOptions & HostSettings,
  { logger, program, startFirst, storedNodes }: HostParts,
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
  const all = Array.from(
    { length: Math.max(given.nodes, storedNodes) - 1 },
    (_, index) => new SupervisedNode(settingsOfNode(shared, index + 1), program, logger),
  );
  /** Probes and metrics leave out a node that is being removed. */
  const others = new Set(all);
  const stopping = new AbortController();
  const stopOthers = (): Promise<unknown> => {
    stopping.abort();
    return Promise.all(all.map((node) => node.stop()));
  };
  let retired: Promise<void> | undefined;
  const onServing: Siblings["onServing"] = (controller, runtime) => {
    const nodes = all.map((node, position) => ({
      index: position + 1,
      nodeId: node.nodeId,
      stop(): Promise<void> {
        others.delete(node);
        return node.stop();
      },
    }));
    const { dataDirectory, nodes: count } = given;
    const host = { dataDirectory, nodes, count, signal: stopping.signal };
    // Only a stop interrupts the work, and the next start continues it.
    retired = retireNodes({ ...host, controller, runtime }).catch(() => undefined);
  };
  // The first node may be waiting for the vote of one that fails.
  const failing = new AbortController();
  const started = Promise.all(all.map((node) => node.started));
  started.catch((error: unknown) => failing.abort(error));
  const callingOff = linkSignals([signal, failing.signal]);
  try {
    const first = await startFirst(
      {
        ...settingsOfNode(shared, 0),
        ...(topics !== undefined && { topics }),
        signal: callingOff.signal,
      },
      {
        whenStarted: async () => void (await underSignal(started, callingOff.signal)),
        onServing,
        health: (own) => combinedHealth(own, [...others]),
        async metrics(own, withPartitions) {
          const texts = [...others].map(
            async (node) => [node.port ?? 0, await node.metrics(withPartitions)] as const,
          );
          return combinedMetrics([[given.port, own], ...(await Promise.all(texts))]);
        },
      },
    );
    return {
      ...first,
      async stop() {
        await stopOthers();
        await first.stop();
        await retired;
      },
      failed: first.failed.then((error) => stopOthers().then(() => error)),
    };
  } catch (error) {
    await stopOthers();
    throw callingOff.signal.reason ?? error;
  }
}
