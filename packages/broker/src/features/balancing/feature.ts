// Runs the controller's balancer on this broker, and connects it with the other brokers' disks.

import { BALANCER_ROUND_MS, Balancer, diskReportOf } from "@millrace/controller";
import { isMillraceError } from "@millrace/protocol";
import { askDisk } from "../../nodes/ask-disks.js";
import { type FeatureContext, type RunningFeature, withServices } from "../feature.js";
import * as operations from "./operations.js";
import { diskWatch } from "./own-disk.js";

const BALANCING = { operation: "balancing the cluster" };

export function balancing(broker: FeatureContext): RunningFeature<keyof typeof operations> {
  const { controller, nodes, runtime } = broker;
  const balancer = new Balancer({
    clock: runtime.clock,
    logger: runtime.logger.child({ component: "balancer" }),
    metadata: controller,
    askDisk: async (nodeId) => diskReportOf(await askDisk(nodes, nodeId)),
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
    timers: [{ name: "balancer", intervalMs: BALANCER_ROUND_MS, run }, diskWatch(broker)],
    metrics(text) {
      text.add("millrace_balancer_planned_moves", balancer.plannedCount);
      text.add("millrace_balancer_moves_total", balancer.startedCount);
    },
    close: () => Promise.resolve(unsubscribe()),
  };
}
