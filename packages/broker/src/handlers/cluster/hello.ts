// The first request of a connection: who both sides are, which APIs there are, and what the
// connection may have outstanding.

import { METADATA_VERSION_MAX } from "@millrace/controller";
import { apis, BROKER_SOFTWARE, MillraceError } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { IDLE_WAIT_MS } from "../../fetching/parked-fetches.js";
import { isNodeName } from "../../nodes/node-client.js";
import { refuseOutdatedPeer } from "../../nodes/outdated-peers.js";
import { nodeAt } from "../../nodes/refused-nodes.js";
import { mechanismFor } from "../../security/cluster-secret.js";
import type { ConnectionOperation } from "../base/handler.js";

type Services = Needs<
  | "clusterId"
  | "clusterSecret"
  | "config"
  | "logins"
  | "maxFrameBytes"
  | "nodeId"
  | "refusedNodes"
  | "softwareVersion"
>;

const servedApis = Object.values(apis).map(({ key, minVersion, maxVersion }) => ({
  apiKey: key,
  minVersion,
  maxVersion,
}));

export const hello: ConnectionOperation<"hello", Services> = {
  authorize: { callers: "anyone" },
  audit: "none",
  quota: "exempt",
  handle(broker, request, call) {
    refuseOutdatedPeer(request);
    if (request.clusterId !== null && request.clusterId !== broker.clusterId) {
      const error = new MillraceError(
        "INCONSISTENT_CLUSTER_ID",
        `this is cluster ${broker.clusterId}, not the one expected; a broker that is started with another data directory is another cluster`,
      );
      if (isNodeName(request.clientId)) {
        broker.refusedNodes.refused(nodeAt(call.caller.remoteAddress), error);
      }
      throw error;
    }
    call.caller.introduce({
      clientId: request.clientId,
      software: `${request.software} ${request.softwareVersion}`,
      takesReceipts: request.takesReceipts,
      wantsPieces: request.wantsPieces,
    });
    return {
      body: {
        software: BROKER_SOFTWARE,
        softwareVersion: broker.softwareVersion,
        clusterId: broker.clusterId,
        nodeId: broker.nodeId,
        apis: servedApis,
        limits: {
          maxFrameBytes: broker.maxFrameBytes(),
          maxInFlightRequests: broker.config["connection.max.in.flight.requests"],
          maxInFlightBytes: broker.config["connection.max.in.flight.bytes"],
          idleTimeoutMs: broker.config["connections.max.idle.ms"],
        },
        authMechanisms: [
          ...(broker.clusterSecret === undefined ? [] : [mechanismFor(call.caller)]),
          ...broker.logins.ownMechanismsFor(call.caller),
        ],
        authenticationRequired: call.caller.credentials.mustAuthenticate,
        takesReceipts: request.takesReceipts === true,
        idleWaitMs: IDLE_WAIT_MS,
        maxMetadataVersion: METADATA_VERSION_MAX,
      },
    };
  },
};
