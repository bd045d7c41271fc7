// The settings of one node, independent of their source. Types only.

import type { BrokerConfig, BrokerListenerOptions, BrokerOptions } from "@millrace/broker";
import type { ListenTls } from "@millrace/runtime";
import type { StorageConfig } from "@millrace/storage";
import type { TopicSpec } from "./settings/topics-file.js";

export interface NodeConfig {
  /** Where the node listens; port 0 picks a free one. */
  readonly host: string;
  readonly port: number;
  readonly dataDirectory: string;
  /**
   * Checked against the data directory's; absent: that one's. A new one gets 0, or what the cluster
   * gives.
   */
  readonly nodeId?: number | undefined;
  /** Without `nodeId`: the id of a node that is new to its cluster, if no other node has it. */
  readonly preferredNodeId?: number | undefined;
  /** Checked against the data directory's; absent: that one's, generated at the first start. */
  readonly clusterId?: string | undefined;
  /** `ws://host:port` that clients are told; absent: what each of them used. */
  readonly advertisedUrl?: string | undefined;
  /** Further ports for clients in other networks, each with its own advertised address. */
  readonly listeners?: BrokerListenerOptions["listeners"];
  /** The secret that the cluster's nodes share; without it the node stays alone. */
  readonly clusterSecret?: string | undefined;
  /**
   * Addresses of nodes. With a new data directory the node joins their cluster; the first of them
   * founds it.
   */
  readonly join?: readonly string[] | undefined;
  /**
   * Where other nodes reach this one; absent: where it listens, or its own address among those of
   * `join`.
   */
  readonly nodeUrl?: string | undefined;
  /** Clients are served once they have logged in as a user. Default: all are. */
  readonly requiresLogin?: boolean;
  /** How certificates of clients log them in. Default: they say nothing. */
  readonly certificates?: BrokerOptions["certificates"];
  /** Makes the first user when the cluster has none. */
  readonly createsFirstUser?: boolean;
  /** It gets a new password, and the right to do everything. */
  readonly renewsFirstUser?: boolean;
  /** TLS on the port. Absent: none. */
  readonly tls?: ListenTls | undefined;
  readonly rack?: string | undefined;
  /** The machine that this node shares with others. */
  readonly hostId?: string | undefined;
  readonly allowedOrigins?: readonly string[];
  /** A replication factor above the number of brokers is lowered instead of refused. */
  readonly clampReplication?: boolean;
  /** Whether clients that speak Kafka's protocol are served, too. Default true. */
  readonly servesKafka?: boolean;
  /** Whether the HTTP API for topics is served. Default true. */
  readonly servesHttpApi?: boolean;
  readonly clusterFlags?: BrokerOptions["clusterFlags"];
  readonly broker: BrokerConfig;
  readonly storage?: Partial<StorageConfig>;
  /** Topics that shall exist. */
  readonly topics?: readonly TopicSpec[];
  readonly softwareVersion: string;
}
