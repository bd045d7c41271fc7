// The cluster as a whole: its brokers, and what is wrong with it.

import {
  type BrokerImage,
  balanceHints,
  type ClusterProblem,
  clusterProblems,
  faultCode,
  isInService,
  type MetadataImage,
  type QuorumStatus,
  roundsOf,
  unblockedSources,
  undecidedAcls,
} from "@millrace/controller";
import type { ResponseOf } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { clockProblems } from "../../fitness/clock-problems.js";
import { suspicions } from "../../fitness/suspicions.js";
import { HiddenNames } from "../../security/hidden-names.js";
import type { NativeOperation } from "../base/handler.js";
import { urlOf } from "./metadata.js";

type Services = Needs<
  | "advertisedUrl"
  | "clusterId"
  | "controller"
  | "fitness"
  | "nodeId"
  | "refusedNodes"
  | "registration"
  | "softwareVersion"
  | "stalls"
>;

type BrokerResponse = ResponseOf<"describeCluster">["brokers"][number];

export const describeCluster: NativeOperation<"describeCluster", Services> = {
  // Every client sees the addresses, as in `metadata`. The handler hides the rest.
  authorize: { cluster: "describe" },
  audit: "none",
  quota: "time",
  handle(broker, _request, call) {
    const { image, quorum } = broker.controller;
    const mayLookCloser = call.access.shows("cluster");
    const { leaders, replicas } = countsOf(image);
    const isSilent = broker.registration.isControllerSilent;
    const voters = votersOf(quorum);
    const controllerId = lastControllerOf(quorum);
    const byNumber = [...image.brokers.values()].sort((one, other) => one.nodeId - other.nodeId);
    const brokers = byNumber.map((entry): BrokerResponse => {
      const { nodeId, rack, isDraining, nodeUrl, softwareVersion } = entry;
      return {
        nodeId,
        url: urlOf(broker, entry, call) ?? "",
        rack,
        state: isSilent && nodeId === controllerId ? "fenced" : stateOf(image, entry),
        isDraining,
        nodeUrl,
        softwareVersion,
        leaderCount: leaders.get(nodeId) ?? 0,
        replicaCount: replicas.get(nodeId) ?? 0,
        fault: mayLookCloser ? entry.fault && faultCode(entry.fault) : undefined,
      };
    });
    return {
      body: {
        clusterId: broker.clusterId,
        controllerId,
        brokers,
        nodeId: broker.nodeId,
        softwareVersion: broker.softwareVersion,
        topicCount: mayLookCloser ? image.topicsById.size : 0,
        partitionCount: mayLookCloser ? image.partitionCount : 0,
        problems: mayLookCloser
          ? problemsOf(broker, new HiddenNames(image, call.access)).map(
              ({ code, message, severity }) => ({ code, message, severity }),
            )
          : [],
        voters: voters.map((nodeId) => ({
          nodeId,
          url: brokers.find((entry) => entry.nodeId === nodeId)?.url ?? null,
        })),
        metadataEndOffset: quorum.ownLogEnd.endOffset,
        metadataEpoch: quorum.ownLogEnd.epoch,
      },
    };
  },
};

/** Returns the problems that `/health`, `cluster health`, `top` and the dashboard all show. */
export function problemsOf(broker: Services, hidden?: HiddenNames): readonly ClusterProblem[] {
  const { quorum } = broker.controller;
  const image = hidden?.maskedImage() ?? broker.controller.image;
  const outage = broker.registration.isControllerSilent
    ? { controllerId: lastControllerOf(quorum), nodeId: broker.nodeId, voters: votersOf(quorum) }
    : undefined;
  const { refusedNodes, stalls } = broker;
  const problems = clusterProblems(image, {
    outage,
    // The metadata of a single broker does not record its disk, because no other could take over.
    fullNodeId: image.brokers.size === 1 && broker.fitness.disk.isFull ? broker.nodeId : undefined,
    hasBackups: roundsOf(image).completeMs >= 0,
    refusals: refusedNodes.reasons,
    stalls: stalls.problems(hidden),
    loads: stalls.loadingProblems(),
    suspicions: suspicions(broker.fitness, broker.controller),
  });
  const ofMirrors = unblockedSources(broker.controller.image).map((problem) => ({
    ...problem,
    message: hidden?.text(problem.message) ?? problem.message,
  }));
  const all = [
    ...problems,
    ...undecidedAcls(image),
    ...clockProblems(broker.nodeId, broker.fitness.clock.report),
  ];
  return outage === undefined ? [...all, ...ofMirrors, ...balanceHints(image)] : all;
}

function lastControllerOf(quorum: QuorumStatus): number {
  const voters = votersOf(quorum);
  const [only = -1] = voters.length === 1 ? voters : [];
  return quorum.controllerId === -1 ? only : quorum.controllerId;
}

/** Clients of every release skip a fenced broker, so one that has handed over counts as fenced. */
function stateOf(image: MetadataImage, broker: BrokerImage): string {
  if (!isInService(image, broker)) {
    return "fenced";
  }
  return broker.isShuttingDown ? "stopping" : "running";
}

/** Before version 3 of the metadata the controller is the only one, and is named nowhere. */
export const votersOf = ({ controllerId, voters }: QuorumStatus): readonly number[] =>
  voters.length === 0 ? [controllerId] : voters.map(({ nodeId }) => nodeId);

function countsOf(image: MetadataImage) {
  const leaders = new Map<number, number>();
  const replicas = new Map<number, number>();
  const count = (counts: Map<number, number>, nodeId: number): void =>
    void counts.set(nodeId, (counts.get(nodeId) ?? 0) + 1);
  for (const topic of image.topicsById.values()) {
    for (const partition of topic.partitions) {
      count(leaders, partition.leader);
      for (const nodeId of partition.replicas) {
        count(replicas, nodeId);
      }
    }
  }
  return { leaders, replicas };
}
