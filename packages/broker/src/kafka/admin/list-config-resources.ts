// ListConfigResources (KIP-1142). Version 0 lists only subscriptions to client metrics.

import { configuredGroups, visibleTopic } from "@millrace/controller";
import { MillraceError } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { onCluster } from "../../requests/authorization.js";
import type { KafkaCall, KafkaOperation } from "../translation/handler.js";
import { resourceTypes } from "./config-entries.js";

type Services = Needs<"controller">;

/** @throws MillraceError `UNSUPPORTED_VERSION`, as Kafka does for an unknown type */
function namesOf({ controller: { image } }: Services, type: number, { access }: KafkaCall) {
  const isShown = (kind: "topic" | "group") => (name: string) =>
    access.may("describe", kind, name) || access.may("describeConfigs", kind, name);
  switch (type) {
    case resourceTypes.topic:
      return [...image.topicsByName.keys()]
        .filter((name) => visibleTopic(image, name) !== undefined)
        .filter(isShown("topic"));
    case resourceTypes.group:
      return configuredGroups(image).filter(isShown("group"));
    case resourceTypes.broker:
    case resourceTypes.brokerLogger:
      return Array.from(image.brokers.keys(), String);
    case resourceTypes.clientMetrics:
      return [];
    default:
      throw new MillraceError("UNSUPPORTED_VERSION", `there is no resource type ${type}`);
  }
}

export const listConfigResources: KafkaOperation<"listConfigResources", Services> = {
  authorize: onCluster("describeConfigs"),
  audit: "none",
  quota: "time",
  handle(broker, { resourceTypes: asked }, call) {
    const wantsAll = call.version > 0 && asked.length === 0;
    const types = wantsAll ? Object.values(resourceTypes) : [...new Set(asked)];
    return {
      errorCode: 0,
      configResources: types.flatMap((resourceType) =>
        namesOf(broker, resourceType, call).map((resourceName) => ({ resourceName, resourceType })),
      ),
    };
  },
  refuse: (_, { errorCode }) => ({ errorCode, configResources: [] }),
};
