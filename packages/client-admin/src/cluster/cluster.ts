// The cluster as a whole. Types only.

import type { NodeId } from "@millrace/protocol";

/** One broker, as the cluster knows it. */
export interface BrokerDescription {
  readonly nodeId: NodeId;
  /** Where clients reach it. */
  readonly url: string;
  readonly rack: string | null;
  /**
   * "running", "stopping" or "fenced". A fenced broker has stopped sending heartbeats, or has a
   * `fault` and has handed all its work over.
   */
  readonly state: string;
  /** Why the broker cannot do its work, such as `stalled-disk`, or `recovering`. Absent if it is fit. */
  readonly fault?: string | undefined;
  /** Its replicas go elsewhere. */
  readonly isDraining: boolean;
  /** Where other nodes reach it; null on a node that is alone. */
  readonly nodeUrl: string | null;
  readonly softwareVersion: string;
  /** Partitions that it leads; -1: not known. */
  readonly leaderCount: number;
  /** Partitions that it has a replica of, or gets one; -1: not known. */
  readonly replicaCount: number;
}

/** Something that is wrong with the cluster. */
export interface ClusterProblem {
  /**
   * `error`: clients cannot do something. `warning`: one more failure may be too many. `notice`:
   * nothing to do, or not at once.
   */
  readonly severity: "error" | "warning" | "notice";
  /** The kind of the problem, such as `config-differs`. */
  readonly code?: string | undefined;
  /** The problem and its remedy. */
  readonly message: string;
}

/** The cluster as the node that answered sees it. */
export interface ClusterDescription {
  readonly clusterId: string;
  /** -1: none at the moment. */
  readonly controllerId: NodeId;
  readonly brokers: readonly BrokerDescription[];
  /** The node that answered. */
  readonly nodeId: NodeId;
  readonly softwareVersion: string;
  readonly topicCount: number;
  readonly partitionCount: number;
  /** The cluster's problems, worst first. */
  readonly problems: readonly ClusterProblem[];
  /** The members of the controller quorum. */
  readonly voters: readonly { readonly nodeId: NodeId; readonly url: string | null }[];
}
