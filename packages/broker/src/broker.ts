// A broker: registers with the controller, hosts its partitions, and serves the connections of its
// listener until it is stopped or its storage fails. The broker owns neither the controller nor the
// data directory: the caller closes them after the broker has stopped.

import type { ClusterMetadata, ControllerLink } from "@millrace/controller";
import { FRAME_OVERHEAD_BYTES } from "@millrace/protocol";
import { type Logger, randomUuid, type ServerRuntime } from "@millrace/runtime";
import { type StallMonitor, withStallMonitor } from "@millrace/runtime/internal";
import type { Log, LogManager } from "@millrace/storage";
import { type BrokerConfig, effectiveBrokerConfig } from "./broker-config.js";
import type { BrokerServices } from "./broker-services.js";
import { GroupAges } from "./coordinators/group-ages.js";
import { GroupCoordinators } from "./coordinators/group-coordinators.js";
import { ALL_SESSIONS_PARTITIONS_MAX, FetchSessions } from "./fetching/fetch-session.js";
import { ParkedFetches } from "./fetching/parked-fetches.js";
import { EncodedTopics } from "./handlers/metadata.js";
import { KafkaConnection } from "./kafka/connection.js";
import { ByteBudget } from "./network/byte-budget.js";
import { ClientConnection } from "./network/connection.js";
import { Connections } from "./network/connections.js";
import type { BrokerListener } from "./network/listener.js";
import { BrokerWatch } from "./nodes/broker-watch.js";
import { FreshMetadata } from "./nodes/fresh-metadata.js";
import { type NodeRequests, noNodes } from "./nodes/node-requests.js";
import { clientUrls } from "./nodes/node-url.js";
import { Audit } from "./operations/audit.js";
import { BrokerFigures, type ProcessFigures, unknownProcess } from "./operations/broker-figures.js";
import { CaughtUp } from "./operations/caught-up.js";
import {
  ClusterStalls,
  describeStall,
  STALL_REPORT_INTERVAL_MS,
} from "./operations/cluster-stalls.js";
import type { BrokerStatus, Health } from "./operations/health.js";
import { Housekeeping } from "./operations/housekeeping.js";
import { metricsText } from "./operations/metrics.js";
import { NodeStats } from "./operations/node-stats.js";
import { RefusedNodes } from "./operations/refused-nodes.js";
import { missingLogs, Registration } from "./operations/registration.js";
import { PartitionSet } from "./partitions/partition-set.js";
import { ProducerIds } from "./partitions/producer-ids.js";
import { Replication } from "./replication/replication.js";
import { Callers } from "./security/access.js";
import type { ClusterSecret } from "./security/cluster-secret.js";
import { type LoginSettings, Logins } from "./security/logins.js";
import { Quotas } from "./security/quotas.js";
import { within } from "./within.js";

const SWEEP_INTERVAL_MS = 10_000;
const RETRY_INTERVAL_MS = 2_000;
const STATS_INTERVAL_MS = 1_000;
const DISK_INTERVAL_MS = 1_000;
/** How long connections have to take their last answers. */
const CLOSE_GRACE_MS = 1000;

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
  /** The metrics, shared with the parts that start before the broker. */
  readonly figures?: BrokerFigures | undefined;
  /** Reads what the platform says of this process. */
  readonly readProcess?: (() => ProcessFigures) | undefined;
  /** Other nodes that hold it may join. */
  readonly clusterSecret?: ClusterSecret | undefined;
  /** Asks other nodes. Default: there are none. */
  readonly nodes?: NodeRequests | undefined;
  /** Where other nodes reach this one; null: as they know it. */
  readonly nodeUrl?: string | null | undefined;
  /** The metadata service for other nodes. Default: there are none. */
  readonly controllerLink?: ControllerLink | undefined;
}

interface MonitoredOptions extends BrokerOptions {
  readonly runtime: ServerRuntime & { readonly stalls: StallMonitor };
}

export class Broker {
  /** Resolves when the broker had to stop by itself: its storage failed. Never rejects. */
  readonly failed: Promise<Error>;
  readonly #options: MonitoredOptions;
  readonly #logger: Logger;
  readonly #services: BrokerServices;
  readonly #housekeeping: Housekeeping;
  readonly #connections: Connections;
  readonly #startedAtMs: number;
  #currentStatus: BrokerStatus = "starting";
  /** Others lead now, as far as there are others. */
  #hasResigned = false;
  #maxFrameBytes = 0;
  #stopping: Promise<void> | undefined;
  readonly #groupAges = new GroupAges();
  readonly #caughtUp: CaughtUp;

  private constructor(
    options: MonitoredOptions,
    partitions: PartitionSet,
    registration: Registration,
  ) {
    const { runtime, config, controller, logs, listener, nodes = noNodes } = options;
    this.#options = options;
    this.#logger = runtime.logger.child({ component: "broker", nodeId: logs.nodeId });
    this.#caughtUp = new CaughtUp(controller);
    this.#startedAtMs = runtime.clock.monotonicMs();
    this.#housekeeping = new Housekeeping({ ...runtime, logger: this.#logger });
    const figures = options.figures ?? new BrokerFigures();
    const responses = new ByteBudget(config["queued.max.response.bytes"]);
    const freshMetadata = new FreshMetadata(runtime.clock, controller);
    const audit = new Audit({ ...options, nodeId: logs.nodeId, partitions, nodes });
    this.#services = {
      runtime,
      nodeId: logs.nodeId,
      clusterId: logs.clusterId,
      softwareVersion: options.softwareVersion,
      config,
      controller,
      freshMetadata,
      partitions,
      registration,
      refusedNodes: new RefusedNodes(runtime.clock),
      stalls: new ClusterStalls({
        clock: runtime.clock,
        monitor: runtime.stalls,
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
      parkedFetches: new ParkedFetches(runtime.clock),
      producerIds: new ProducerIds(controller),
      groups: GroupCoordinators.start({ runtime, controller, partitions, config, nodes }),
      responses,
      figures,
      stats: this.#createStats({ figures, partitions, responses }),
      clients: () => this.#connections,
      encodedTopics: new EncodedTopics({ controller, partitions }),
      advertisedUrl: ({ host, security }) =>
        listener.advertisedUrl(host, { isEncrypted: security !== undefined }),
      callers: new Callers(controller),
      quotas: new Quotas(runtime.clock, controller),
      logins: new Logins({ ...options, figures, freshMetadata, watch: audit }),
      audit,
      clusterSecret: options.clusterSecret,
      nodes,
      controllerLink: options.controllerLink,
      brokerWatch: options.controllerLink && new BrokerWatch({ runtime, controller }),
      maxFrameBytes: () => this.#maxFrameBytes,
    };
    this.#connections = new Connections({
      broker: this.#services,
      logger: this.#logger,
      isStopping: () => !this.#isServing,
    });
    this.failed = logs.failed.then((failure) => this.#fail(failure));
  }

  /** Registers, gives every partition its log, and serves. */
  static async start(given: BrokerOptions): Promise<Broker> {
    const options = { ...given, config: effectiveBrokerConfig(given.config) };
    const { logs, controller, config, nodes } = options;
    const runtime = withStallMonitor(options.runtime);
    const incarnationId = randomUuid(runtime.random);
    const registration = new Registration({
      clock: runtime.clock,
      controller,
      nodes: options.nodes ?? noNodes,
      logger: runtime.logger,
      stalls: runtime.stalls,
      sessionTimeoutMs: config["broker.session.timeout.ms"],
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
        softwareVersion: options.softwareVersion,
        isAfterUncleanStop: !logs.wasCleanShutdown,
        isDiskFull: controller.image.brokers.size > 1 && logs.isDiskFull,
        missingLogs: missingLogs(controller, logs),
      }),
    });
    await registration.begin();
    const lagMaxMs = config["replica.lag.time.max.ms"];
    const replication =
      nodes && new Replication({ runtime, controller, nodes, incarnationId, lagMaxMs });
    const partitions = await PartitionSet.open({
      runtime,
      logs,
      controller,
      replication,
      topicDefaults: config.topicDefaults,
    });
    const broker = new Broker({ ...options, runtime }, partitions, registration);
    broker.#run();
    return broker;
  }

  get status(): BrokerStatus {
    return this.#currentStatus;
  }

  get url(): string {
    return this.#options.listener.url;
  }

  /** A broker that stops serves until others lead: its clients have nowhere else to go, and the nodes must hear of it. */
  get #isServing(): boolean {
    const status = this.#currentStatus;
    return status === "running" || (status === "stopping" && !this.#hasResigned);
  }

  health(): Health {
    const { controller, logs, runtime, listener } = this.#options;
    const namesOf = (accept: (log: Log) => boolean): string[] =>
      [...this.#services.partitions]
        .filter((partition) => accept(partition.log))
        .map((partition) => `${partition.topic}-${partition.partition}`);
    return {
      status: this.#currentStatus,
      clusterId: logs.clusterId,
      nodeId: logs.nodeId,
      uptimeMs: Math.round(runtime.clock.monotonicMs() - this.#startedAtMs),
      version: this.#options.softwareVersion,
      topics: controller.image.topicsById.size,
      partitions: controller.image.partitionCount,
      disk: logs.isDiskFull ? "full" : "ok",
      quarantined: namesOf((log) => log.state === "quarantined"),
      uncleanable: namesOf((log) => log.uncleanable !== undefined),
      replicasBehind: this.#caughtUp.replicasBehind,
      stalls: runtime.stalls.list().map(describeStall),
      connections: listener.connectionCount,
      cleaner: logs.cleaner.totals,
      scrub: logs.scrubTotals,
    };
  }

  /** Resolves when a topic's logs are there, or with why some are not. */
  async whenTopicReady(topicId: string): Promise<string | undefined> {
    return (await this.#services.partitions.whenReady(topicId))?.message;
  }

  /**
   * Finishes the requests in flight, closes every connection, and waits for its own work.
   * `timeoutMs` replaces `controlled.shutdown.timeout.ms`. Idempotent.
   */
  stop(options?: { readonly timeoutMs?: number | undefined }): Promise<void> {
    const configuredMs = this.#options.config["controlled.shutdown.timeout.ms"];
    this.#stopping ??= this.#shutDown(options?.timeoutMs ?? configuredMs);
    return this.#stopping;
  }

  #createStats(parts: Pick<BrokerServices, "figures" | "partitions" | "responses">): NodeStats {
    const { listener, readProcess = () => unknownProcess, runtime } = this.#options;
    const { figures, partitions, responses } = parts;
    const options = {
      figures,
      traffic: partitions.traffic,
      readProcess,
      levels: () => ({
        connections: listener.connectionCount,
        requestQueueBytes: this.#connections.queuedBytes,
        responseQueueBytes: responses.usedBytes,
      }),
    };
    return new NodeStats(options, runtime.clock.monotonicMs());
  }

  async #metrics(withPartitions: boolean): Promise<string> {
    const { responses } = this.#services;
    const source = {
      ...this.#options,
      ...this.#services,
      status: this.#currentStatus,
      stallCount: this.#options.runtime.stalls.list().length,
      connections: this.#options.listener.connectionCount,
      requestQueueBytes: this.#connections.queuedBytes,
      responseQueueBytes: responses.usedBytes,
      groups: await this.#groupAges.figures(this.#services),
    };
    return metricsText(source, withPartitions);
  }

  #run(): void {
    const { config, logs, runtime } = this.#options;
    this.#adjustFrameLimit();
    this.#services.partitions.onChange(() => this.#adjustFrameLimit());
    this.#housekeeping.start({
      name: "retention",
      intervalMs: config["log.retention.check.interval.ms"],
      run: () => logs.applyRetention(runtime.clock.nowMs(), this.#stableOffsets()),
    });
    this.#housekeeping.start({
      name: "log cleaner",
      intervalMs: config["log.cleaner.backoff.ms"],
      run: () => this.#cleanLogs(),
    });
    this.#housekeeping.start({
      name: "idle connections",
      intervalMs: Math.min(SWEEP_INTERVAL_MS, config["connections.max.idle.ms"]),
      run: () => this.#connections.sweep(runtime.clock.monotonicMs()),
    });
    if (!this.#services.registration.isDone) {
      this.#housekeeping.start({
        name: "registration",
        intervalMs: RETRY_INTERVAL_MS,
        run: () => this.#services.registration.attempt(),
      });
    }
    this.#housekeeping.start({
      name: "room for records",
      intervalMs: DISK_INTERVAL_MS,
      run: () => this.#services.registration.reportDisk(this.#options.logs.isDiskFull),
    });
    this.#housekeeping.start({
      name: "missing logs",
      intervalMs: RETRY_INTERVAL_MS,
      run: () => this.#services.partitions.retryMissing(),
    });
    this.#housekeeping.start({
      name: "statistics",
      intervalMs: STATS_INTERVAL_MS,
      run: () => this.#services.stats.take(runtime.clock.monotonicMs()),
    });
    this.#housekeeping.start({
      name: "stall reports",
      intervalMs: STALL_REPORT_INTERVAL_MS,
      run: () => this.#services.stalls.publish(),
    });
    this.#currentStatus = "running";
    this.#services.logins.warnOfGaps();
    this.#options.listener.serve({
      onConnection: (connection, name) =>
        this.#connections.accept(connection, ClientConnection, name),
      onKafkaConnection: (connection, name) =>
        this.#connections.accept(connection, KafkaConnection, name),
      hasSeat: () => this.#connections.hasSeat,
      queuedBytes: () => this.#connections.queuedBytes,
      health: () => this.health(),
      metrics: (withPartitions) => this.#metrics(withPartitions),
      guards: this.#services,
      otherUrls: (name) => clientUrls(this.#options.controller.image, name),
    });
  }

  /**
   * Uncommitted records are neither expired nor superseded. A log without a partition here waits
   * for the metadata.
   */
  #stableOffsets(): (log: Log) => number {
    const stable = new Map<Log, number>();
    for (const { log, lastStableOffset } of this.#services.partitions) {
      stable.set(log, lastStableOffset);
    }
    return (log) => stable.get(log) ?? log.logStartOffset;
  }

  async #cleanLogs(): Promise<void> {
    const { config, logs, runtime } = this.#options;
    await logs.cleaner.clean({
      nowMs: runtime.clock.nowMs(),
      stableOffsetOf: this.#stableOffsets(),
      dedupeBufferBytes: config["log.cleaner.dedupe.buffer.size"],
      maxBytesPerSecond: config["log.cleaner.io.max.bytes.per.second"],
    });
  }

  /** The largest batch any topic takes decides about the largest frame. */
  #adjustFrameLimit(): void {
    const bytes = this.#services.partitions.maxMessageBytes() + FRAME_OVERHEAD_BYTES;
    if (bytes !== this.#maxFrameBytes) {
      this.#maxFrameBytes = bytes;
      this.#connections.adjustFrameLimit();
    }
  }

  async #shutDown(limitMs: number): Promise<void> {
    const { listener, runtime } = this.#options;
    const hasFailed = this.#currentStatus === "failed";
    if (!hasFailed) {
      this.#currentStatus = "stopping";
      this.#logger.info({ connections: this.#connections.size }, "the broker is stopping");
    }
    const timeoutMs = hasFailed ? 0 : limitMs;
    if (!hasFailed) {
      const { registration } = this.#services;
      await within(runtime.clock, timeoutMs, registration.resign()).catch((error: unknown) => {
        this.#logger.warn({ error }, "other brokers could not take over before this one stops");
      });
      this.#hasResigned = true;
    }
    await listener.stopAccepting();
    this.#services.parkedFetches.close();
    const groups = this.#services.groups.close();
    const idle = this.#connections.whenIdle();
    const wait = (work: Promise<void>, problem: string): Promise<void> =>
      within(runtime.clock, timeoutMs, work).catch(() => this.#logger.warn({}, problem));
    await wait(idle, "requests in flight were not answered in time");
    await listener.close(hasFailed ? 0 : CLOSE_GRACE_MS);
    await wait(groups, "changes of groups were not written in time");
    await wait(this.#services.audit.close(), "timed out flushing the audit log");
    await this.#options.logs.cleaner.stop();
    await this.#housekeeping.stop();
    this.#services.registration.stop();
    await this.#services.partitions.close();
    if (!hasFailed) {
      this.#currentStatus = "stopped";
      this.#logger.info({}, "the broker has stopped");
    }
  }

  /** Nothing more may be acknowledged. */
  #fail(failure: { path: string; message: string; cause: unknown }): Error {
    this.#currentStatus = "failed";
    this.#logger.fatal(
      { path: failure.path, error: failure.cause, reason: failure.message },
      "storage failed: the broker stops",
    );
    this.#services.parkedFetches.close();
    return new Error(`storage failed: ${failure.message} (${failure.path})`, {
      cause: failure.cause,
    });
  }
}
