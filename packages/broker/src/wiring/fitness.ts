// Connects the broker's fitness with its connections, its log and its metrics.

import { isFault } from "@millrace/controller";
import { MillraceError, type NodeId } from "@millrace/protocol";
import type { Part, PartContext } from "./part.js";

export function fitnessPart(broker: PartContext): Part {
  const { controller, fitness, nodes, runtime } = broker;
  const stopListening = [
    nodes.onLost((nodeId) => fitness.links.refused(nodeId)),
    controller.subscribe(disconnectReplacedBrokers(broker)),
  ];
  return {
    metrics(text) {
      const { disk, links } = fitness.condition;
      const brokers = [...controller.image.brokers.values()];
      const unreached = links.filter(({ state }) => state === "unreached");
      text.add("millrace_unfit_brokers", brokers.filter(({ fault }) => isFault(fault)).length);
      text.add("millrace_unreached_brokers", unreached.length);
      text.add("millrace_disk_oldest_operation_seconds", disk.pendingMs / 1000);
      text.add("millrace_disk_slow_seconds", disk.slowForMs / 1000);
    },
    async close() {
      for (const stop of stopListening) {
        stop();
      }
      const { pendingMs } = fitness.disk;
      if (pendingMs >= fitness.faultTimeoutMs) {
        const message = "the disk hangs, so this process can exit only when it responds again";
        runtime.logger.warn({ pendingMs }, message);
      }
    },
  };
}

/**
 * Returns a listener that cuts the connections to a broker which is fenced or has a bad disk. Such
 * a broker learns late that it has been replaced. The cut fails the requests that wait for it, and
 * their senders turn to the new leaders.
 */
function disconnectReplacedBrokers({ controller, nodeId: ownId, nodes }: PartContext): () => void {
  let replaced = new Set<NodeId>();
  return () => {
    const before = replaced;
    const brokers = [...controller.image.brokers.values()];
    const areReplaced = brokers.filter(
      ({ fault, isFenced }) =>
        isFenced || fault?.kind === "stalled-disk" || fault?.kind === "slow-disk",
    );
    replaced = new Set(areReplaced.map(({ nodeId }) => nodeId));
    for (const nodeId of [...replaced].filter((id) => id !== ownId && !before.has(id))) {
      const message = `the cluster continues without broker ${nodeId}`;
      nodes.links?.cut(nodeId, new MillraceError("NETWORK_EXCEPTION", message));
    }
  };
}
