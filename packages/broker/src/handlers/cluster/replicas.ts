// Where replicas are, and who leads: what operators change. The controller decides; this node's
// metadata shows it when the answer leaves.

import type { MetadataImage } from "@millrace/controller";
import { losses, namedLosses, readBarrier, stopObstacles } from "@millrace/controller";
import { MillraceError, type ResponseOf } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { findUnreliable } from "../../fitness/suspicions.js";
import { askDisks } from "../../nodes/ask-disks.js";
import { topicText } from "../../requests/audit-texts.js";
import { onCluster } from "../../requests/authorization.js";
import type { Access } from "../../security/access.js";
import { HiddenNames } from "../../security/hidden-names.js";
import { within } from "../../util/within.js";
import { type NativeOperation, wireResult } from "../base/handler.js";

type Services = Needs<"controller" | "nodes" | "partitions" | "runtime">;

export const electLeaders: NativeOperation<"electLeaders", Services> = {
  authorize: onCluster("alter"),
  audit: ({ electionType, topics }) => [
    electionType,
    ...(topics ?? []).map(({ name }) => topicText(name)),
  ],
  quota: "time",
  async handle(broker, request) {
    const { electionType, topics, timeoutMs } = request;
    const work = broker.controller.submit("electLeaders", { electionType, topics });
    const elected = await within(broker.runtime.clock, timeoutMs, work);
    return {
      body: {
        partitions: elected.map((result) => ({
          name: result.name,
          partition: result.partition,
          ...wireResult(result),
          leaderId: result.leader,
        })),
      },
    };
  },
};

const replicasText = (replicas: readonly number[] | null): string =>
  replicas === null ? "as before" : `on ${replicas.join(",")}`;

export const alterPartitionReassignments: NativeOperation<"alterPartitionReassignments", Services> =
  {
    authorize: onCluster("alter"),
    audit: ({ topics }) =>
      topics.flatMap(({ name, partitions, replicationFactor }) => [
        ...(replicationFactor > 0 ? [`${topicText(name)} ${replicationFactor} replicas`] : []),
        ...partitions.map(
          ({ partition, replicas }) => `${topicText(name)}-${partition} ${replicasText(replicas)}`,
        ),
      ]),
    quota: "time",
    async handle(broker, { topics, timeoutMs }) {
      const isResized = topics.some(({ replicationFactor }) => replicationFactor > 0);
      const disks = isResized ? await askDisks(broker.nodes, broker.controller.image) : [];
      const work = broker.controller.submit("alterPartitionReassignments", { topics, disks });
      const results = await within(broker.runtime.clock, timeoutMs, work);
      return {
        body: {
          partitions: results.map((result) => ({
            name: result.name,
            partition: result.partition,
            ...wireResult(result),
          })),
        },
      };
    },
  };

export const drainBroker: NativeOperation<"drainBroker", Services> = {
  authorize: onCluster("alter"),
  audit: ({ isDraining, nodeId }) => [`broker:${nodeId}${isDraining ? "" : " no more"}`],
  quota: "time",
  async handle(broker, request) {
    const { nodeId, isDraining, timeoutMs } = request;
    const disks = isDraining ? await askDisks(broker.nodes, broker.controller.image) : [];
    const work = broker.controller.submit("drainBroker", { nodeId, isDraining, disks });
    const { partitions } = await within(broker.runtime.clock, timeoutMs, work);
    return { body: { partitionCount: partitions } };
  },
};

export const checkBrokers: NativeOperation<"checkBrokers", Services & Needs<"fitness">> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  async handle({ controller, fitness, runtime }, { goal, nodeIds, timeoutMs }, { access }) {
    // A broker that is cut off would answer from outdated metadata.
    await within(runtime.clock, timeoutMs, readBarrier(controller));
    const unresponsive = goal === "stop" ? await findUnreliable(fitness, controller) : [];
    const { controllerId } = controller;
    const image = new HiddenNames(controller.image, access).maskedImage();
    const unknown = nodeIds.find((nodeId) => !image.brokers.has(nodeId));
    if (unknown !== undefined) {
      const message = `the cluster has no broker ${unknown}; millrace brokers list shows the ids`;
      throw new MillraceError("BROKER_ID_NOT_REGISTERED", message);
    }
    return {
      body: { obstacles: stopObstacles(image, { controllerId, goal, nodeIds, unresponsive }) },
    };
  },
};

export const unregisterBroker: NativeOperation<"unregisterBroker", Services> = {
  authorize: onCluster("alter"),
  audit: ({ nodeId }) => [`broker:${nodeId}`],
  quota: "time",
  async handle(broker, { nodeId, timeoutMs }) {
    const work = broker.controller.submit("unregisterBroker", { nodeId });
    await within(broker.runtime.clock, timeoutMs, work);
    return { body: {} };
  },
};

export const listLosses: NativeOperation<"listLosses", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  async handle({ controller, runtime }, { timeoutMs }, { access }) {
    await within(runtime.clock, timeoutMs, readBarrier(controller));
    return { body: { losses: shownLosses(controller.image, access) } };
  },
};

export const clearLosses: NativeOperation<"clearLosses", Services> = {
  authorize: onCluster("alter"),
  audit: () => ["all"],
  quota: "time",
  async handle({ controller, runtime }, { timeoutMs }, { access }) {
    const clear = async (): Promise<ResponseOf<"clearLosses">> => {
      await readBarrier(controller);
      const cleared = shownLosses(controller.image, access);
      await controller.submit("clearLosses", { keys: losses.keys(controller.image) });
      return { losses: cleared };
    };
    return { body: await within(runtime.clock, timeoutMs, clear()) };
  },
};

/** A copy's path has the name of its topic too. */
function shownLosses(image: MetadataImage, access: Access): ResponseOf<"listLosses">["losses"] {
  const masked = new HiddenNames(image, access).maskedImage();
  return namedLosses(masked).map((loss) =>
    image.topicsByName.has(loss.topic) ? loss : { ...loss, file: null },
  );
}
