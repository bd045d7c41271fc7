// How long each broker has been up or down, and whether the balancer must wait for that reason.
// Every node keeps these times, so a new controller does not begin them again. Pure.

import type { NodeId } from "@millrace/protocol";
import { brokerWithoutBalancer } from "../commands/balancing.js";
import { clusterSetting } from "../image/cluster-settings.js";
import type { MetadataImage } from "../image/metadata-image.js";
import { supports } from "../image/metadata-version.js";
import { inForceOf } from "../image/start-up-values.js";
import { isDeletingKey } from "../keys/catalogue.js";
import { undecidedKeys } from "../partitions/configuration-problems.js";
import { isActive } from "../partitions/partition-state.js";

export type BrokerState = "ready" | "settling" | "away" | "dead" | "draining";
export type BrokerStates = ReadonlyMap<NodeId, BrokerState>;

export interface Wait {
  readonly reason: string;
  /** Repairs and moves off full disks go on. */
  readonly allowsUrgent: boolean;
}

interface Period {
  readonly brokerEpoch: number;
  readonly isUp: boolean;
  readonly sinceMs: number;
  /** The period is an orderly stop, or follows one. */
  readonly isRestart: boolean;
}

export class BrokerHistory {
  #periods = new Map<NodeId, Period>();

  /** Must see every change of a broker, however short. */
  observe(image: MetadataImage, nowMs: number): void {
    const periods = new Map<NodeId, Period>();
    for (const broker of image.brokers.values()) {
      const { brokerEpoch, isShuttingDown, nodeId } = broker;
      const isUp = isActive(broker);
      const last = this.#periods.get(nodeId);
      const isSame = last?.isUp === isUp && last.brokerEpoch === brokerEpoch;
      const isRestart = isUp ? last?.isUp === false && last.isRestart : isShuttingDown;
      periods.set(nodeId, isSame ? last : { brokerEpoch, isUp, isRestart, sinceMs: nowMs });
    }
    this.#periods = periods;
  }

  /** @param isImpatient running brokers are ready without `balancer.settle.ms` */
  states(image: MetadataImage, nowMs: number, isImpatient: boolean): BrokerStates {
    const settleMs = isImpatient ? 0 : Number(clusterSetting(image, "balancer.settle.ms"));
    const repairMs = Number(clusterSetting(image, "balancer.repair.after.ms"));
    const states = new Map<NodeId, BrokerState>();
    for (const [nodeId, { isUp, sinceMs }] of this.#periods) {
      if (image.brokers.get(nodeId)?.isDraining === true) {
        states.set(nodeId, "draining");
      } else if (isUp) {
        states.set(nodeId, nowMs - sinceMs >= settleMs ? "ready" : "settling");
      } else {
        states.set(nodeId, nowMs - sinceMs >= repairMs ? "dead" : "away");
      }
    }
    return states;
  }

  /** Returns the strongest reason to wait, if there is one. */
  wait(image: MetadataImage, states: BrokerStates): Wait | undefined {
    const older = brokerWithoutBalancer(image);
    if (older !== undefined) {
      return { reason: `broker ${older} runs an older release`, allowsUrgent: false };
    }
    const unshared = unsharedConfiguration(image, states);
    if (unshared !== undefined) {
      return { reason: unshared, allowsUrgent: false };
    }
    const inState = (...wanted: BrokerState[]): NodeId[] =>
      [...states].flatMap(([nodeId, state]) => (wanted.includes(state) ? [nodeId] : []));
    const up = inState("ready", "settling");
    // A broker that was replaced long ago must not count for ever.
    const down = [...inState("away"), ...inState("dead").filter((id) => hasReplicas(image, id))];
    if (down.length > up.length) {
      const reason = `${down.length} of ${down.length + up.length} brokers are down`;
      return { reason, allowsUrgent: false };
    }
    const unsteady = inState("away", "settling");
    const restarting = unsteady.find((nodeId) => this.#periods.get(nodeId)?.isRestart);
    if (restarting !== undefined) {
      return { reason: `broker ${restarting} is being restarted`, allowsUrgent: false };
    }
    const [first] = unsteady;
    if (first === undefined) {
      const [key] = undecidedKeys(image);
      return key === undefined ? undefined : { reason: differenceIn(key), allowsUrgent: true };
    }
    const reason =
      states.get(first) === "away"
        ? `broker ${first} is down, and may return within balancer.repair.after.ms`
        : `broker ${first} has not yet run for balancer.settle.ms`;
    return { reason, allowsUrgent: true };
  }
}

const differenceIn = (key: string): string =>
  `the brokers differ in ${key}; see millrace cluster health`;

/** Returns why a moved replica might come under a configuration that deletes its records. */
function unsharedConfiguration(image: MetadataImage, states: BrokerStates): string | undefined {
  const key = undecidedKeys(image).find(isDeletingKey);
  if (key !== undefined) {
    return differenceIn(key);
  }
  const living = [...image.brokers.values()].filter(
    ({ isFenced, nodeId }) => !isFenced || states.get(nodeId) === "away",
  );
  const older = living.find((broker) => !supports(broker, "sharedConfiguration"));
  if (older !== undefined) {
    return `broker ${older.nodeId} runs an older release`;
  }
  return inForceOf(image) === undefined
    ? "not all brokers have reported their configuration"
    : undefined;
}

const hasReplicas = (image: MetadataImage, nodeId: NodeId): boolean =>
  [...image.topicsById.values()].some(({ partitions }) =>
    partitions.some(({ replicas }) => replicas.includes(nodeId)),
  );
