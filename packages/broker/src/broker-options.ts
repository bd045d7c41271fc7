// The options with which a broker starts.

import type { ClusterMetadata, ControllerLink, StartUpValues } from "@millrace/controller";
import type { ServerRuntime, StallMonitor } from "@millrace/runtime";
import type { LogManager } from "@millrace/storage";
import type { BrokerConfig } from "./config/broker-config.js";
import type { WorkLimits } from "./config/work-limits.js";
import type { ClusterClock } from "./fitness/cluster-clock.js";
import type { DiskWatch } from "./fitness/disk-watch.js";
import type { BrokerMetrics, ProcessFigures } from "./monitoring/broker-metrics.js";
import type { Health } from "./monitoring/health.js";
import type { BrokerListener } from "./network/listener.js";
import type { ProcessLimits } from "./nodes/capacity.js";
import type { NodeRequests } from "./nodes/node-requests.js";
import type { ClusterSecret } from "./security/cluster-secret.js";
import type { LoginSettings } from "./security/logins.js";

export interface BrokerOptions extends LoginSettings {
  readonly runtime: ServerRuntime;
  readonly logs: LogManager;
  readonly controller: ClusterMetadata;
  readonly config: BrokerConfig;
  readonly listener: BrokerListener;
  readonly softwareVersion: string;
  /** The address advertised to nodes and clients. Default: the address that each client used. */
  readonly advertisedUrl?: string | undefined;
  readonly rack?: string | undefined;
  /** The machine that this node shares with others. No two replicas get the same host. */
  readonly hostId?: string | undefined;
  /** Other nodes for which this one's health probes and `/metrics` also speak. */
  readonly siblings?:
    | {
        health(own: Health): Health;
        metrics(own: string, withPartitions: boolean): Promise<string>;
      }
    | undefined;
  /** Whether the routes under `/v1` exist. Default: true. */
  readonly servesHttpApi?: boolean | undefined;
  /** The values of the flags with the scope `cluster`, which health compares. Default: none. */
  readonly clusterFlags?: Readonly<Record<string, string>> | undefined;
  /** The metrics, shared with the parts that start before the broker. */
  readonly figures?: BrokerMetrics | undefined;
  /** Reads the CPU and memory usage of this process. */
  readonly readProcess?: (() => ProcessFigures) | undefined;
  /** @internal Without them, the broker refuses nothing for want of files or memory. */
  readonly processLimits?: ProcessLimits | undefined;
  /** The secret with which other nodes may join. */
  readonly clusterSecret?: ClusterSecret | undefined;
  /** Sends requests to other nodes. Default: there are none. */
  readonly nodes?: NodeRequests | undefined;
  /** The address for other nodes; null keeps the registered one. */
  readonly nodeUrl?: string | null | undefined;
  /** The metadata service for other nodes. Default: there are none. */
  readonly controllerLink?: ControllerLink | undefined;
  /** @internal Measures the disk of `logs`. Without it, a disk that hangs goes unnoticed. */
  readonly diskWatch?: DiskWatch | undefined;
  /** @internal Smaller limits, for tests. */
  readonly limits?: Partial<WorkLimits> | undefined;
}

export interface MonitoredOptions extends BrokerOptions {
  readonly runtime: ServerRuntime & { readonly stalls: StallMonitor; readonly clock: ClusterClock };
  /** The broker's own start-up values. `config` has those in force. */
  readonly configuration: StartUpValues;
}
