// The balancer's requests.

import type { Balancer } from "@millrace/controller";
import type { NativeOperation } from "../../handlers/base/handler.js";
import { topicText } from "../../requests/audit-texts.js";
import { onCluster } from "../../requests/authorization.js";
import { within } from "../../util/within.js";
import type { FeatureContext } from "../feature.js";
import { measureDisk } from "./own-disk.js";

type Services = Pick<
  FeatureContext,
  "controller" | "figures" | "logs" | "partitions" | "runtime"
> & {
  readonly balancer: Balancer;
};

export const describeBalance: NativeOperation<"describeBalance", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  handle: async ({ balancer }, _request, { access }) => ({
    body: await balancer.describe((topic) => access.shows("topic", topic)),
  }),
};

export const rebalance: NativeOperation<"rebalance", Services> = {
  authorize: onCluster("alter"),
  audit: ({ isWanted }) => [isWanted ? "cluster" : "cluster no more"],
  quota: "time",
  async handle({ balancer, controller, runtime }, { isWanted, timeoutMs }, { access }) {
    await within(runtime.clock, timeoutMs, controller.submit("requestRebalance", { isWanted }));
    const balance = await balancer.describe((topic) => access.shows("topic", topic));
    return { body: { balance } };
  },
};

export const spreadTopic: NativeOperation<"spreadTopic", Services> = {
  authorize: onCluster("alter"),
  audit: ({ topic }) => [topicText(topic)],
  quota: "time",
  handle: async ({ balancer, runtime }, { timeoutMs, topic }) => ({
    body: { partitions: await within(runtime.clock, timeoutMs, balancer.spread(topic)) },
  }),
};

export const unpinPartitions: NativeOperation<"unpinPartitions", Services> = {
  authorize: onCluster("alter"),
  audit: ({ topic }) => [topicText(topic)],
  quota: "time",
  async handle({ controller, runtime }, { timeoutMs, ...request }) {
    const work = controller.submit("unpinPartitions", request);
    const { partitions } = await within(runtime.clock, timeoutMs, work);
    return { body: { partitions } };
  },
};

export const describeDisk: NativeOperation<"describeDisk", Services> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  async handle(broker) {
    const used = [...broker.partitions].filter(({ log }) => log.sizeBytes > 0);
    const topics = [...Map.groupBy(used, ({ topicId }) => topicId)].map(([topicId, own]) => ({
      topicId,
      logs: own.map(({ log, partition }) => ({ partition, bytes: log.sizeBytes })),
    }));
    return { body: { ...(await measureDisk(broker)), topics } };
  },
};
