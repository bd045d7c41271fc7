import { randomUuid } from "@millrace/runtime";
import { Audit } from "../audit/audit.js";
import type { MonitoredOptions } from "../broker-options.js";
import type { BrokerServices } from "../broker-services.js";
import { workLimits } from "../config/work-limits.js";
import { GroupCoordinators } from "../coordinators/group-coordinators.js";
import { ShardHosts } from "../coordinators/shard-hosts.js";
import { LocalCuts } from "../cuts/local-cuts.js";
import type { Extensions } from "../extensions.js";
import { ALL_SESSIONS_PARTITIONS_MAX, FetchSessions } from "../fetching/fetch-session.js";
import { ParkedFetches } from "../fetching/parked-fetches.js";
import { Pushes } from "../fetching/pushes.js";
import { DiskTrial } from "../fitness/disk-trial.js";
import { LeaderCheck } from "../fitness/leader-check.js";
import { OwnFitness } from "../fitness/own-fitness.js";
import { PeerEpochs } from "../fitness/peer-epochs.js";
import { UnreadableFiles } from "../fitness/unreadable-files.js";
import { giveUpReplica } from "../fitness/unreadable-replica.js";
import { EncodedTopics } from "../handlers/cluster/metadata.js";
import type { NativeOperations } from "../handlers/native-operations.js";
import { KeptPositions } from "../history/kept-positions.js";
import { BrokerMetrics, unknownProcess } from "../monitoring/broker-metrics.js";
import { ClusterStalls } from "../monitoring/cluster-stalls.js";
import { NodeStats } from "../monitoring/node-stats.js";
import type { Connections } from "../network/connections.js";
import { AllNodes } from "../network/own-node.js";
import { BrokerWatch } from "../nodes/broker-watch.js";
import { Capacity } from "../nodes/capacity.js";
import { FreshMetadata } from "../nodes/fresh-metadata.js";
import { noNodes } from "../nodes/node-requests.js";
import { OffsetReports } from "../nodes/offset-reports.js";
import { damagedLogs, logEnds, missingLogs, storedRecords } from "../nodes/own-logs.js";
import { RefusedNodes } from "../nodes/refused-nodes.js";
import { Registration } from "../nodes/registration.js";
import { PartitionSet } from "../partitions/partition-set.js";
import { ProducerIds } from "../partitions/producers/producer-ids.js";
import { CheckedRestartsFile } from "../replication/comparing/checked-restarts-file.js";
import { Replication } from "../replication/replication.js";
import { ByteBudget } from "../requests/byte-budget.js";
import { Callers } from "../security/access.js";
import { Logins } from "../security/logins.js";
import { Quotas } from "../security/quotas.js";

export interface Registered {
  /** Empty until the features have started, which is before the broker serves. */
  readonly extensions: Extensions;
  readonly partitions: PartitionSet;
  readonly registration: Registration;
  readonly fitness: OwnFitness;
  readonly capacity: Capacity;
}

/** The parts of the broker that are built after its services. */
export interface ServiceHooks {
  connections(): Connections;
  operations(): NativeOperations;
  maxFrameBytes(): number;
}

/** Registers the broker with the controller, and opens the logs of its partitions. */
export async function register(options: MonitoredOptions): Promise<Registered> {
  const { logs, controller, config, nodes, runtime } = options;
  const incarnationId = randomUuid(runtime.random);
  const sessionTimeoutMs = config["broker.session.timeout.ms"];
  const trial = new DiskTrial({
    fileSystem: runtime.fileSystem,
    watch: options.diskWatch,
    logs,
    unreadable: new UnreadableFiles({
      ...runtime,
      onDamaged: (...damage) => giveUpReplica(options, ...damage),
    }),
  });
  options.diskWatch?.reportTo(trial);
  const extensions: Extensions = {};
  const capacity = createCapacity(options, extensions);
  const fitness = new OwnFitness({
    capacity,
    runtime,
    controller,
    nodes: nodes ?? noNodes,
    disk: options.diskWatch,
    trial,
    sessionTimeoutMs,
  });
  const registration = new Registration({
    clock: runtime.clock,
    controller,
    nodes: options.nodes ?? noNodes,
    logger: runtime.logger,
    stalls: runtime.stalls,
    sessionTimeoutMs,
    fitness,
    offsetReports: new OffsetReports(runtime.clock, () => storedRecords(logs)),
    createRequest: () => ({
      nodeId: logs.nodeId,
      incarnationId,
      directoryId: logs.directoryId,
      url: options.advertisedUrl ?? null,
      nodeUrl: options.listener.secured(
        options.nodeUrl ?? controller.image.brokers.get(logs.nodeId)?.nodeUrl ?? null,
      ),
      takesPlain: options.listener.takesPlain,
      listeners: options.listener.namedUrls,
      rack: options.rack ?? null,
      hostId: options.hostId ?? null,
      softwareVersion: options.softwareVersion,
      isAfterUncleanStop: !logs.wasCleanShutdown,
      isDiskFull: controller.image.brokers.size > 1 && logs.isDiskFull,
      missingLogs: missingLogs(controller, logs),
      damagedLogs: damagedLogs(controller, logs),
      logEnds: logEnds(controller, logs),
      configuration: options.configuration,
    }),
  });
  await registration.begin();
  fitness.links.reviewClocks();
  const lagMaxMs = config["replica.lag.time.max.ms"];
  const checkedRestarts = await CheckedRestartsFile.open(runtime.fileSystem, logs.path);
  const replication =
    nodes &&
    new Replication({ runtime, controller, logs, nodes, incarnationId, lagMaxMs, checkedRestarts });
  const partitions = await PartitionSet.open({
    runtime,
    logs,
    controller,
    replication,
    extensions,
    recordIdsMax: config["deduplication.ids.max"],
    get topicDefaults() {
      return config.topicDefaults;
    },
  });
  return { capacity, extensions, fitness, partitions, registration };
}

function createCapacity(options: MonitoredOptions, extensions: Extensions): Capacity {
  const { controller, listener, logs, runtime } = options;
  const capacity = new Capacity({
    limits: options.processLimits,
    // One log is the metadata's.
    replicaCount: () => logs.logCount - 1,
    connectionCount: () => listener.connectionCount,
    dialedCount: () => runtime.network.dialedCount?.() ?? 0,
    indexBytes: () => extensions.schedule?.indexBytes() ?? 0,
  });
  controller.reportRoom?.(() => capacity.room);
  if (capacity.shares.files > 1) {
    runtime.logger.warn(
      { openFilesMax: capacity.openFilesMax, logs: logs.logCount },
      "this broker has more partitions than its limit of open files allows, so writes and connections may fail: raise that limit, or delete topics",
    );
  }
  return capacity;
}

export function createServices(
  options: MonitoredOptions,
  { capacity, extensions, fitness, partitions, registration }: Registered,
  hooks: ServiceHooks,
): BrokerServices {
  const { runtime, config, controller, logs, listener } = options;
  const nodes = new AllNodes(logs.nodeId, options.nodes ?? noNodes, () => ({
    broker: services,
    operations: hooks.operations(),
  }));
  partitions.recordIds.nodes = nodes;
  const figures = options.figures ?? new BrokerMetrics();
  const responses = new ByteBudget(config["queued.max.response.bytes"]);
  const freshMetadata = new FreshMetadata(runtime.clock, controller);
  const audit = new Audit({ ...options, nodeId: logs.nodeId, partitions, nodes });
  const core = { runtime, controller, partitions, nodes };
  const shards = new ShardHosts(core);
  const groups = new GroupCoordinators({ ...core, capacity, config, shards });
  const services: BrokerServices = {
    ...core,
    nodeId: logs.nodeId,
    clusterId: logs.clusterId,
    softwareVersion: options.softwareVersion,
    limits: { ...workLimits, ...options.limits },
    capacity,
    config,
    freshMetadata,
    registration,
    fitness,
    leaderCheck: new LeaderCheck({
      controller,
      fitness,
      freshMetadata,
      registration,
      peers: new PeerEpochs(nodes),
    }),
    refusedNodes: new RefusedNodes(runtime.clock),
    stalls: new ClusterStalls({
      clock: runtime.clock,
      monitor: runtime.stalls,
      loads: partitions.loads,
      controller,
      nodes,
    }),
    sessions: new FetchSessions({
      maxSessions: config["max.incremental.fetch.session.cache.slots"],
      maxPartitions: ALL_SESSIONS_PARTITIONS_MAX,
      evictionMs: config["min.incremental.fetch.session.eviction.ms"],
    }),
    replicaSessions: new WeakMap(),
    newestReplicaSession: { number: 0 },
    parkedFetches: new ParkedFetches(
      runtime.clock,
      undefined,
      runtime.diagnostics.channel("millrace:fetch:parked"),
    ),
    pushes: new Pushes({ controller, runtime }),
    producerIds: new ProducerIds(controller),
    groups,
    keptPositions: new KeptPositions({ controller, extensions, freshMetadata, nodes, runtime }),
    shards,
    cuts: new LocalCuts(runtime.clock, partitions, () => extensions.schedule?.schedulers() ?? []),
    extensions,
    responses,
    figures,
    stats: createStats(options, { capacity, figures, partitions, responses }, hooks),
    clients: hooks.connections,
    encodedTopics: new EncodedTopics({ clusterId: logs.clusterId, controller, partitions }),
    advertisedUrl: ({ host, security }) =>
      listener.advertisedUrl(host, { isEncrypted: security !== undefined }),
    callers: new Callers(controller, options.requiresLogin),
    quotas: new Quotas(runtime.clock, controller),
    logins: new Logins({ ...options, figures, freshMetadata, watch: audit }),
    audit,
    clusterSecret: options.clusterSecret,
    controllerLink: options.controllerLink,
    brokerWatch: options.controllerLink && new BrokerWatch({ runtime, controller }),
    maxFrameBytes: hooks.maxFrameBytes,
  };
  return services;
}

function createStats(
  options: MonitoredOptions,
  {
    capacity,
    figures,
    partitions,
    responses,
  }: Pick<BrokerServices, "capacity" | "figures" | "partitions" | "responses">,
  hooks: ServiceHooks,
): NodeStats {
  const { listener, runtime } = options;
  return new NodeStats(
    {
      figures,
      traffic: partitions.traffic,
      readProcess: options.readProcess ?? (() => unknownProcess),
      levels: () => ({
        connections: listener.connectionCount,
        requestQueueBytes: hooks.connections().queuedBytes,
        responseQueueBytes: responses.usedBytes,
        filesPermille: Math.round(1000 * capacity.shares.files),
        memoryPermille: Math.round(1000 * capacity.shares.memory),
      }),
    },
    runtime.clock.monotonicMs(),
  );
}
