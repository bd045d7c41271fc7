// Answers that wait for other brokers, so that what a client does next succeeds.

import { givenSetting } from "@millrace/controller";
import type { Needs } from "../../broker-services.js";
import type { LogProblem } from "../../partitions/log-life/log-removals.js";
import { within } from "../../util/within.js";

type Services = Needs<"config" | "controller" | "runtime">;

/** The wait ends after this time even if a broker is late: clients get an error, or retry. */
const WAIT_MS_MAX = 5_000;

/** Resolves when the metadata say so; after some seconds also without. */
function until({ controller, runtime }: Services, isSo: () => boolean): Promise<void> {
  return new Promise((resolve) => {
    if (isSo()) {
      resolve();
      return;
    }
    const done = (): void => {
      timer.cancel();
      unsubscribe();
      resolve();
    };
    const timer = runtime.clock.setTimer(WAIT_MS_MAX, done);
    const unsubscribe = controller.subscribe(() => {
      if (isSo()) {
        done();
      }
    });
  });
}

/**
 * Waits until the leaders of new partitions have the logs, this node among them: only then do
 * clients find what they were told of. Thousands of logs may take longer than the client waits. So
 * it is told after half of its time, and tries again where it comes too early. Returns why this
 * node cannot make its logs, if so.
 */
export async function logsReady(
  services: Services & Needs<"partitions">,
  topicId: string,
  { timeoutMs }: { readonly timeoutMs: number },
): Promise<LogProblem | undefined> {
  const ready = async (): Promise<LogProblem | undefined> => {
    const problem = await services.partitions.whenReady(topicId);
    if (problem === undefined) {
      await leadersReady(services, topicId);
    }
    return problem;
  };
  return await within(services.runtime.clock, timeoutMs / 2, ready()).catch(() => undefined);
}

function leadersReady(services: Services, topicId: string): Promise<void> {
  const { controller } = services;
  return until(services, () =>
    (controller.image.topicsById.get(topicId)?.partitions ?? []).every(
      ({ leader, replicasWithLog }) =>
        leader < 0 || leader === controller.nodeId || replicasWithLog.includes(leader),
    ),
  );
}

/**
 * Right after a cluster's first start, its other brokers are still joining. Waits until there are
 * enough for the default replicas.
 */
export function brokersJoined(services: Services): Promise<void> {
  const { config, controller } = services;
  const key = "default.replication.factor";
  const replicas = Number(givenSetting(controller.image, key) ?? config[key]);
  return until(services, () => controller.image.brokers.size >= replicas);
}
