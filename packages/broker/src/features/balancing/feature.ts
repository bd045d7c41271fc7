// Runs the controller's balancer on this broker, and connects it with the other brokers' disks.

import { BALANCER_ROUND_MS, Balancer, type DiskReport } from "@millrace/controller/internal";
import { isMillraceError, type NodeId } from "@millrace/protocol";
import type { NodeRequests } from "../../nodes/node-requests.js";
import { type FeatureContext, type RunningFeature, withServices } from "../feature.js";
import * as operations from "./operations.js";

const REPORT_TIMEOUT_MS = 2_000;
const BALANCING = { operation: "balancing the cluster" };

export function balancing(broker: FeatureContext): RunningFeature<keyof typeof operations> {
  const { controller, nodes, runtime } = broker;
  const balancer = new Balancer({
    clock: runtime.clock,
    logger: runtime.logger.child({ component: "balancer" }),
    metadata: controller,
    askDisk: (nodeId) => askDisk(nodes, nodeId),
  });
  const unsubscribe = controller.subscribe((records) => balancer.observe(records));
  const run = async (): Promise<void> => {
    try {
      await balancer.round();
      runtime.stalls?.resolved(BALANCING);
    } catch (error) {
      if (!isMillraceError(error)) {
        throw error;
      }
      // A change of the controller fails one round, so only a lasting failure is reported.
      runtime.stalls?.retrying(BALANCING, error);
    }
  };
  return {
    operations: withServices({ ...broker, balancer }, operations),
    kafkaOperations: {},
    timers: [{ name: "balancer", intervalMs: BALANCER_ROUND_MS, run }],
    metrics(text) {
      text.add("millrace_balancer_planned_moves", balancer.plannedCount);
      text.add("millrace_balancer_moves_total", balancer.startedCount);
    },
    close: () => Promise.resolve(unsubscribe()),
  };
}

async function askDisk(nodes: NodeRequests, nodeId: NodeId): Promise<DiskReport> {
  const options = { channel: "control", timeoutMs: REPORT_TIMEOUT_MS } as const;
  const { body } = await nodes.request(nodeId, "describeDisk", {}, options);
  const logs = new Map<string, Map<number, number>>();
  for (const topic of body.topics) {
    logs.set(topic.topicId, new Map(topic.logs.map(({ bytes, partition }) => [partition, bytes])));
  }
  return { capacityBytes: body.capacityBytes, freeBytes: body.freeBytes, logs };
}
