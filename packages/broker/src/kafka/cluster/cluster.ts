// The brokers of the cluster, for DescribeCluster.

import { errorCode } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { urlOf } from "../../handlers/cluster/metadata.js";
import { hostAndPort } from "../translation/addresses.js";
import { authorizedOperations } from "../translation/authorized-operations.js";
import { KafkaRefusal } from "../translation/errors.js";
import type { KafkaCall, KafkaOperation } from "../translation/handler.js";

type Services = Needs<"advertisedUrl" | "clusterId" | "controller" | "nodeId">;

const BROKERS = 1;
const CONTROLLERS = 2;
const MISMATCHED_ENDPOINT_TYPE = 114;
const UNSUPPORTED_ENDPOINT_TYPE = 115;

/** Returns every registered broker that has an address for this client, fenced ones too. */
export function registeredBrokers(broker: Services, call: KafkaCall) {
  return [...broker.controller.image.brokers.values()].flatMap((entry) => {
    const { nodeId: brokerId, rack } = entry;
    const url = urlOf(broker, entry, call);
    const isFenced = entry.isFenced && brokerId !== broker.nodeId;
    return url === null ? [] : [{ brokerId, ...hostAndPort(url), rack, isFenced }];
  });
}

export const describeCluster: KafkaOperation<"describeCluster", Services> = {
  authorize: {},
  audit: "none",
  quota: "time",
  handle(broker, { endpointType, includeClusterAuthorizedOperations, includeFencedBrokers }, call) {
    if (endpointType !== BROKERS) {
      const code =
        endpointType === CONTROLLERS ? MISMATCHED_ENDPOINT_TYPE : UNSUPPORTED_ENDPOINT_TYPE;
      throw new KafkaRefusal(code, "brokers can be asked for, controllers cannot");
    }
    return {
      errorCode: errorCode("NONE"),
      clusterId: broker.clusterId,
      controllerId: broker.controller.controllerId,
      brokers: registeredBrokers(broker, call).filter(
        (one) => includeFencedBrokers || !one.isFenced,
      ),
      clusterAuthorizedOperations: authorizedOperations(
        call.access,
        { type: "cluster", name: "" },
        includeClusterAuthorizedOperations,
      ),
    };
  },
  refuse: (_, problem) => ({ ...problem, clusterId: "", brokers: [] }),
};
