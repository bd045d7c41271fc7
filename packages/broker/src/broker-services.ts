// The services of the broker's core. A handler names the ones that it uses with `Needs`.

import type { ClusterMetadata, ControllerLink, TopicImage } from "@millrace/controller";
import type { NodeId } from "@millrace/protocol";
import type { ConnectionSecurity, ServerRuntime } from "@millrace/runtime";
import type { Audit } from "./audit/audit.js";
import type { BrokerConfig } from "./config/broker-config.js";
import type { WorkLimits } from "./config/work-limits.js";
import type { GroupCoordinators } from "./coordinators/group-coordinators.js";
import type { ShardHosts } from "./coordinators/shard-hosts.js";
import type { LocalCuts } from "./cuts/local-cuts.js";
import type { Extensions } from "./extensions.js";
import type { FetchSessions } from "./fetching/fetch-session.js";
import type { ParkedFetches } from "./fetching/parked-fetches.js";
import type { Pushes } from "./fetching/pushes.js";
import type { NewestSession, ReplicaSession } from "./fetching/replica-session.js";
import type { LeaderCheck } from "./fitness/leader-check.js";
import type { OwnFitness } from "./fitness/own-fitness.js";
import type { KeptPositions } from "./history/kept-positions.js";
import type { BrokerMetrics } from "./monitoring/broker-metrics.js";
import type { ClusterStalls } from "./monitoring/cluster-stalls.js";
import type { NodeStats } from "./monitoring/node-stats.js";
import type { ClientFacts } from "./network/client-facts.js";
import type { BrokerWatch } from "./nodes/broker-watch.js";
import type { Capacity } from "./nodes/capacity.js";
import type { FreshMetadata } from "./nodes/fresh-metadata.js";
import type { NodeRequests } from "./nodes/node-requests.js";
import type { RefusedNodes } from "./nodes/refused-nodes.js";
import type { Registration } from "./nodes/registration.js";
import type { PartitionSet } from "./partitions/partition-set.js";
import type { ProducerIds } from "./partitions/producers/producer-ids.js";
import type { ByteBudget } from "./requests/byte-budget.js";
import type { Callers } from "./security/access.js";
import type { ClusterSecret } from "./security/cluster-secret.js";
import type { Logins } from "./security/logins.js";
import type { Quotas } from "./security/quotas.js";

/** A client as people see it. */
export interface ConnectedClient {
  readonly number: number;
  readonly clientId: string | null;
  readonly remoteAddress: string;
  readonly facts: ClientFacts;
}

export interface BrokerServices {
  readonly runtime: ServerRuntime;
  readonly nodeId: NodeId;
  readonly clusterId: string;
  readonly softwareVersion: string;
  readonly config: BrokerConfig;
  readonly limits: WorkLimits;
  /** The room that the process's limits of files and memory leave. */
  readonly capacity: Capacity;
  readonly controller: ClusterMetadata;
  readonly freshMetadata: FreshMetadata;
  readonly partitions: PartitionSet;
  readonly registration: Registration;
  readonly refusedNodes: RefusedNodes;
  /** Background work that keeps failing, on any broker. */
  readonly stalls: ClusterStalls;
  readonly fitness: OwnFitness;
  readonly leaderCheck: LeaderCheck;
  readonly sessions: FetchSessions;
  /** The fetch sessions of followers on other nodes, by connection. */
  readonly replicaSessions: WeakMap<object, ReplicaSession>;
  readonly newestReplicaSession: NewestSession;
  readonly parkedFetches: ParkedFetches;
  readonly pushes: Pushes;
  readonly producerIds: ProducerIds;
  readonly groups: GroupCoordinators;
  readonly keptPositions: KeptPositions;
  /** The hosts of all replicated state machines. */
  readonly shards: ShardHosts;
  readonly cuts: LocalCuts;
  readonly extensions: Extensions;
  readonly responses: ByteBudget;
  readonly figures: BrokerMetrics;
  readonly stats: NodeStats;
  /** Clients that are connected. */
  clients(): Iterable<ConnectedClient>;
  /** The cache of encoded topics for `metadata` responses. */
  readonly encodedTopics: { of(topic: TopicImage): Uint8Array };
  /** How users prove who they are. */
  readonly logins: Logins;
  /** The permissions of the callers. */
  readonly callers: Callers;
  /** The audit log. */
  readonly audit: Audit;
  /** How much each of them may ask for. */
  readonly quotas: Quotas;
  /** The secret with which nodes authenticate; undefined when no other node can join. */
  readonly clusterSecret: ClusterSecret | undefined;
  /** Asks other nodes. */
  readonly nodes: NodeRequests;
  /** The metadata service for other nodes; undefined when there are none. */
  readonly controllerLink: ControllerLink | undefined;
  readonly brokerWatch: BrokerWatch | undefined;
  /** Where a client that came by this connection reaches this node. */
  advertisedUrl(caller: {
    readonly host: string | undefined;
    readonly security: ConnectionSecurity | undefined;
  }): string;
  /** Largest frame a connection may send once it has said hello. */
  maxFrameBytes(): number;
}

/** The services that a handler or a feature uses. Only adapters and the wiring have all of them. */
export type Needs<Name extends keyof BrokerServices> = Pick<BrokerServices, Name>;
