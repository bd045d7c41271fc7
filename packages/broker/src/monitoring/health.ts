// The response to `GET /health`: what a load balancer or a person wants to know first. No names, no
// payload.

import type { ClusterProblem } from "@millrace/controller";
import type { CleanerTotals, ScrubTotals } from "@millrace/storage";
import type { OwnFitness } from "../fitness/own-fitness.js";

export type BrokerStatus = "starting" | "running" | "stopping" | "stopped" | "failed";

export interface Health {
  readonly status: BrokerStatus;
  readonly clusterId: string;
  readonly nodeId: number;
  readonly uptimeMs: number;
  readonly version: string;
  readonly topics: number;
  readonly partitions: number;
  /**
   * "full": records are refused until there is space again; reads go on, and a restart would not
   * help.
   */
  readonly disk: "ok" | "full";
  /** Partitions whose logs refuse writes because of damage, as `topic-partition`. */
  readonly quarantined: readonly string[];
  /** Compacted partitions that the log cleaner leaves alone because it cannot clean them. */
  readonly uncleanable: readonly string[];
  /** Background work that keeps failing, each with its cause. Absent while the broker starts. */
  readonly stalls?: readonly string[];
  /** The whole cluster's problems, as `millrace cluster health` lists them. Absent at the start. */
  readonly problems?: readonly ClusterProblem[];
  /** Replicas here that have not caught up since the start. Absent while the broker starts. */
  readonly replicasBehind?: number;
  /** Partitions of internal topics that are still being read after the start. Absent while it starts. */
  readonly coordinatorsLoading?: number;
  /** Why this broker runs but cannot do its work. Absent while it can. */
  readonly fault?: string;
  /** The ids of the running brokers that have not reached this one since its start, if any. */
  readonly notReachedBy?: readonly number[];
  /** The age of the oldest disk operation, if that is overdue. */
  readonly diskStalledMs?: number;
  /** With `--nodes`: the number of this host's nodes, and the ports of those that do not serve. */
  readonly host?: { readonly nodes: number; readonly downPorts: readonly number[] };
  readonly connections: number;
  /** The log cleaner's totals since the start. */
  readonly cleaner: CleanerTotals;
  /** The totals of the background verification since the start. */
  readonly scrub: ScrubTotals;
}

/** Returns the fields of a broker's health that describe its fitness. A fit broker has none. */
export function fitnessHealth({
  disk: { pendingMs },
  notReachedBy,
  faultTimeoutMs,
  whyUnfit,
}: OwnFitness): Pick<Health, "diskStalledMs" | "fault" | "notReachedBy"> {
  return {
    ...(whyUnfit !== undefined && { fault: whyUnfit }),
    ...(notReachedBy.length > 0 && { notReachedBy }),
    ...(pendingMs >= faultTimeoutMs && { diskStalledMs: pendingMs }),
  };
}
