// How long each broker has been up or down, and how often it has failed. A broker with a fault counts
// as down. Every node keeps these times, so a new controller does not begin them again. Pure.

import type { NodeId } from "@millrace/protocol";
import { clusterSetting } from "../image/cluster-settings.js";
import type { MetadataImage } from "../image/metadata-image.js";
import { isSound } from "../partitions/fitness.js";

/**
 * - `ready`: up for `balancer.settle.ms`; `settling`: up for a shorter time.
 * - `dead`: down for `balancer.repair.after.ms`; `away`: down for a shorter time.
 */
export type BrokerState = "ready" | "settling" | "away" | "dead" | "draining";
export type BrokerStates = ReadonlyMap<NodeId, BrokerState>;

/** After its first fault, a broker must work for this long before it leads again. */
const QUIET_MS_MIN = 10_000;
const QUIET_MS_MAX = 300_000;
/** A broker that has worked for this long begins with the shortest quiet period again. */
const RELAPSE_MEMORY_MS = 900_000;

interface Period {
  readonly brokerEpoch: number;
  readonly isUp: boolean;
  readonly sinceMs: number;
  /** The period is an orderly stop, or follows one. */
  readonly isRestart: boolean;
  /** How often this incarnation has gone down in close succession. */
  readonly failureCount: number;
}

export class BrokerHistory {
  #periods = new Map<NodeId, Period>();

  /** Must see every change of a broker, however short. */
  observe(image: MetadataImage, nowMs: number): void {
    const periods = new Map<NodeId, Period>();
    for (const broker of image.brokers.values()) {
      const { brokerEpoch, isShuttingDown, nodeId } = broker;
      const isUp = isSound(broker);
      const last = this.#periods.get(nodeId);
      const isSameProcess = last?.brokerEpoch === brokerEpoch;
      if (isSameProcess && last.isUp === isUp) {
        periods.set(nodeId, last);
        continue;
      }
      const isRestart = isUp ? last?.isUp === false && last.isRestart : isShuttingDown;
      const isRemembered = isSameProcess && (isUp || nowMs - last.sinceMs < RELAPSE_MEMORY_MS);
      // A new process is down until its first heartbeat, and that is no failure.
      const hasFailed = isSameProcess && !isUp;
      const failureCount = (isRemembered ? last.failureCount : 0) + (hasFailed ? 1 : 0);
      periods.set(nodeId, { brokerEpoch, failureCount, isUp, isRestart, sinceMs: nowMs });
    }
    this.#periods = periods;
  }

  /** @param skipsSettling running brokers are ready without `balancer.settle.ms` */
  states(image: MetadataImage, nowMs: number, skipsSettling: boolean): BrokerStates {
    const settleMs = skipsSettling ? 0 : Number(clusterSetting(image, "balancer.settle.ms"));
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

  /** Whether the broker is down for an orderly stop, or has come back from one. */
  isRestarting(nodeId: NodeId): boolean {
    return this.#periods.get(nodeId)?.isRestart === true;
  }

  /** Returns how long the broker has been down; 0 while it is up. */
  downForMs(nodeId: NodeId, nowMs: number): number {
    const period = this.#periods.get(nodeId);
    return period === undefined || period.isUp ? 0 : nowMs - period.sinceMs;
  }

  /** Whether the broker has worked for its quiet period, which doubles with each relapse. */
  isSteady(nodeId: NodeId, nowMs: number): boolean {
    const period = this.#periods.get(nodeId);
    if (period?.isUp !== true) {
      return false;
    }
    const quietMs = QUIET_MS_MIN * 2 ** Math.max(0, period.failureCount - 1);
    return nowMs - period.sinceMs >= Math.min(quietMs, QUIET_MS_MAX);
  }
}
