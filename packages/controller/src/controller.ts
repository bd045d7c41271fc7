// The metadata on one node of the cluster: connects its log and image with the quorum, and with the
// roles of leader and follower, which change while the node runs.

import { MillraceError, type NodeId, type Offset } from "@millrace/protocol";
import type { RoleChange } from "@millrace/raft";
import {
  type AbortControllerLike,
  type AbortSignalLike,
  createAbortController,
  type Logger,
} from "@millrace/runtime";
import type { LogManager } from "@millrace/storage";
import type {
  ClusterMetadata,
  ControllerLink,
  ControllerRuntime,
  OtherNodes,
  QuorumStatus,
} from "./cluster-metadata.js";
import { sessionTimeoutMs } from "./commands/brokers/broker-session.js";
import type { RegisterBrokerResponse } from "./commands/brokers/register-broker.js";
import type { Doubts, TopicPolicy } from "./commands/command.js";
import type { CommandName, CommandRequest, CommandResponse } from "./commands/index.js";
import { readBarrier } from "./commands/read-barrier.js";
import { faultTimeoutOf } from "./fitness/find-faults.js";
import { FitnessKeeper } from "./fitness/fitness-keeper.js";
import type { MetadataImage } from "./image/metadata-image.js";
import { NEWEST_KNOWN } from "./image/metadata-version.js";
import type { MetadataListener, PartitionChanges, RemovalHistory } from "./image/metadata-view.js";
import { MetadataStore } from "./log/metadata-store.js";
import { SecretEraser } from "./log/secret-eraser.js";
import { Quorum } from "./quorum/quorum.js";
import { quorumStatus } from "./quorum/quorum-status.js";
import { whenDecidedElsewhere } from "./quorum/refetch-metadata.js";
import { VoterKeeper } from "./quorum/voter-keeper.js";
import { CommandRouter, stopping } from "./replication/command-router.js";
import { MetadataFollower } from "./replication/metadata-follower.js";
import { MetadataLeader } from "./replication/metadata-leader.js";
import { MetadataSource } from "./replication/metadata-source.js";
import { Waiters } from "./replication/waiters.js";

/** Another voter takes over within one round of messages, if it can. */
const HANDOVER_MS = 1_500;

export interface ControllerOptions {
  readonly runtime: ControllerRuntime;
  readonly logs: LogManager;
  readonly nodeId: NodeId;
  readonly policy: TopicPolicy;
  /** Default: there are none, and never will be. */
  readonly nodes?: OtherNodes | undefined;
  /** After this many bytes of records the metadata is written as a snapshot. Default 20 MiB. */
  readonly maxRecordBytesBetweenSnapshots?: number | undefined;
  /** Ends an `open` that waits for other nodes. */
  readonly signal?: AbortSignalLike | undefined;
}

export class Controller implements ClusterMetadata {
  readonly nodeId: NodeId;
  /** The requests that this node serves for the others. */
  readonly link: ControllerLink;
  #resolveFailed: (error: Error) => void = () => undefined;
  /** @internal Resolves when this node can take no further part in the metadata. Never rejects. */
  readonly failed: Promise<Error> = new Promise((resolve) => {
    this.#resolveFailed = resolve;
  });
  /** @internal */
  readonly reportRoom: NonNullable<ClusterMetadata["reportRoom"]>;
  /** @internal */
  readonly roomOf: NonNullable<ClusterMetadata["roomOf"]>;
  readonly #options: ControllerOptions;
  readonly #store: MetadataStore;
  readonly #quorum: Quorum;
  readonly #leader: MetadataLeader;
  readonly #follower: MetadataFollower;
  readonly #voters: VoterKeeper;
  readonly #router: CommandRouter;
  readonly #eraser: SecretEraser;
  readonly #closing: AbortControllerLike = createAbortController();
  /** Those who wait for another controller. */
  readonly #news: Waiters;
  readonly #listeners = new Set<(controllerId: NodeId) => void>();
  #toldId: NodeId = -1;
  /** The epoch of this broker's newest incarnation, according to its own disk; -1 for none. */
  #brokerEpoch: number;
  /** Until the node is registered: how far its disk had the log when it was opened. */
  #openedOffset: Offset | undefined;
  #closed: Promise<void> | undefined;

  private constructor(options: ControllerOptions, store: MetadataStore, logger: Logger) {
    const { logs, nodeId, nodes, policy } = options;
    const runtime = { ...options.runtime, logger };
    const self = { nodeId, directoryId: logs.directoryId };
    const common = { runtime, store, self, nodeId, nodes, signal: this.#closing.signal };
    this.nodeId = nodeId;
    this.#options = options;
    this.#store = store;
    this.#eraser = new SecretEraser(common);
    this.#news = new Waiters(runtime.clock);
    this.#openedOffset = store.log.logEndOffset;
    this.#brokerEpoch = this.brokerEpochOf(nodeId);
    const quorum = new Quorum({
      ...common,
      onFailed: (error) => this.#fail(error),
      onRole: (change) => {
        logRole(logger, change);
        this.#leader.changeRole(change);
        this.#follower.roleChanged();
        this.#tell();
      },
    });
    this.#quorum = quorum;
    const fitness = new FitnessKeeper({
      ...common,
      image: () => store.view.image,
      faultTimeoutMs: faultTimeoutOf(sessionTimeoutMs({ policy })),
      setFault: (request) => this.#router.decide("setFault", request),
      handOver: () => quorum.handOver(),
    });
    this.reportRoom = (read) => fitness.reportOwnRoom(read);
    this.roomOf = (nodeId) => fitness.roomOf(nodeId);
    this.#leader = new MetadataLeader({
      ...common,
      quorum,
      policy,
      doubts: doubtsOf(fitness, quorum),
      onActive: () => {
        fitness.begin();
        this.#voters.begin();
        this.#tell();
        this.#voters.tend();
      },
    });
    this.#follower = new MetadataFollower({ ...common, quorum, onFound: () => this.#tell() });
    this.#voters = new VoterKeeper({
      ...common,
      quorum,
      history: fitness.history,
      submit: (name, request) => this.#router.decide(name, request),
    });
    this.#router = new CommandRouter({
      ...common,
      policy,
      quorum,
      leader: this.#leader,
      follower: this.#follower,
      voters: this.#voters,
      fitness,
      news: this.#news,
      controllerId: () => this.controllerId,
      isClosed: () => this.#closed !== undefined,
    });
    this.link = new MetadataSource({
      clock: runtime.clock,
      store,
      controllerId: () => this.controllerId,
      submit: (name, request) => this.#router.serve(name, request),
      receive: (message) => quorum.receive(message),
    });
    store.onApplied = () => {
      this.#leader.applied();
      fitness.observe();
      if (this.#leader.active !== undefined) {
        this.#voters.tend();
      }
    };
    store.onFailed = (cause) => {
      logger.fatal({ error: cause }, "this node cannot follow the metadata log any more");
      this.#leader.stop(new MillraceError("KAFKA_STORAGE_ERROR", undefined, { cause }));
      this.#fail(cause);
    };
  }

  /**
   * Loads what this node has of the metadata, and begins to take its part. The only voter is the
   * controller when this resolves; for others see `whenReady`.
   * @throws MillraceError `CORRUPT_MESSAGE` (the log is damaged, and no other node has it),
   *   `UNSUPPORTED_VERSION` (a newer version wrote it)
   */
  static async open(options: ControllerOptions): Promise<Controller> {
    const { logs, nodeId, nodes, runtime, maxRecordBytesBetweenSnapshots, signal } = options;
    const logger = runtime.logger.child({ component: "controller" });
    const common = { runtime: { ...runtime, logger }, nodeId, signal };
    const store = await MetadataStore.open({
      ...common,
      logs,
      maxRecordBytesBetweenSnapshots,
      self: { nodeId, directoryId: logs.directoryId },
      isFounder: logs.isController,
      mayForget: (damaged, damage) => whenDecidedElsewhere({ ...common, nodes }, damaged, damage),
    });
    const controller = new Controller(options, store, logger);
    try {
      if (await controller.#quorum.start(signal ?? controller.#closing.signal)) {
        // Its logs of records are as old.
        controller.#brokerEpoch = -1;
      }
      controller.#eraser.start();
      controller.#follower.start();
      await controller.#whenSoleVoterLeads();
    } catch (error) {
      await controller.close();
      throw error;
    }
    return controller;
  }

  #fail(error: unknown): void {
    if (this.#closed === undefined) {
      this.#resolveFailed(error instanceof Error ? error : new Error(String(error)));
    }
  }

  /** @throws MillraceError `KAFKA_STORAGE_ERROR`, because a voter with a failed disk never leads */
  async #whenSoleVoterLeads(): Promise<void> {
    while (
      this.#store.nodes.isVoter &&
      this.#store.nodes.voters.length === 1 &&
      this.#leader.active === undefined
    ) {
      const failure = await Promise.race([
        this.#news.wait(),
        this.#options.logs.failed,
        this.failed,
      ]);
      if (failure instanceof Error) {
        throw failure;
      }
      if (failure !== undefined) {
        throw new MillraceError("KAFKA_STORAGE_ERROR", failure.message, { cause: failure.cause });
      }
    }
  }

  get controllerId(): NodeId {
    const { leaderId } = this.#quorum;
    return leaderId >= 0 ? leaderId : this.#follower.foundId;
  }

  get image(): MetadataImage {
    return this.#store.view.image;
  }

  get replayedRemovals(): ReadonlySet<string> {
    return this.#store.view.removals;
  }

  /** @internal */
  get removalHistory(): Readonly<RemovalHistory> {
    return this.#store.view.removalHistory;
  }

  get storedOffset(): Offset {
    return Math.min(this.#store.log.flushedOffset, this.#store.view.endOffset);
  }

  get changes(): PartitionChanges {
    return this.#store.view.changes;
  }

  get quorum(): QuorumStatus {
    const { controllerId, nodeId } = this;
    const nowMs = this.#options.runtime.clock.monotonicMs();
    return quorumStatus(this.#quorum, this.#store, { controllerId, nodeId, nowMs });
  }

  /** Returns a node's address for other nodes, from committed or uncommitted metadata. */
  urlOf(nodeId: NodeId): string | undefined {
    return this.#store.nodes.registrations.get(nodeId)?.nodeUrl ?? undefined;
  }

  /** @internal Returns the epoch of the registration that `urlOf` goes by; -1 without one. */
  brokerEpochOf(nodeId: NodeId): number {
    return this.#store.nodes.registrations.get(nodeId)?.brokerEpoch ?? -1;
  }

  /** Where nodes are, in the same way. */
  get nodeUrls(): readonly string[] {
    return [...this.#store.nodes.registrations.values()].flatMap(({ nodeUrl }) => nodeUrl ?? []);
  }

  subscribe(listener: MetadataListener): () => void {
    return this.#store.view.subscribe(listener);
  }

  onController(listener: (controllerId: NodeId) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  doubtController(): void {
    this.#follower.doubt();
  }

  /**
   * Resolves when the image holds everything that was committed when this was called.
   * @throws as `submit`
   */
  async whenReady(): Promise<void> {
    await readBarrier(this);
  }

  async submit<N extends CommandName>(
    name: N,
    request: CommandRequest<N>,
  ): Promise<CommandResponse<N>> {
    const response = await this.#router.submit(name, this.#completed(name, request));
    if (name === "registerBroker") {
      await this.#registered(response as RegisterBrokerResponse);
    }
    return response as CommandResponse<N>;
  }

  async resign(): Promise<void> {
    const { clock } = this.#options.runtime;
    const untilMs = clock.monotonicMs() + HANDOVER_MS;
    if (!this.#quorum.isLeading || this.#store.nodes.voters.length === 1) {
      return;
    }
    this.#quorum.resign();
    while (this.controllerId === this.nodeId || this.controllerId === -1) {
      const leftMs = untilMs - clock.monotonicMs();
      if (leftMs <= 0 || this.#closing.signal.aborted) {
        return;
      }
      await this.#news.wait(leftMs);
    }
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    await this.#leader.active?.close();
    this.#closing.abort(stopping());
    this.#leader.stop(stopping());
    this.#quorum.close();
    this.#store.view.close();
    this.#news.wake();
    await this.#follower.close();
    await this.#eraser.stopped();
    await this.#store.close();
  }

  #tell(): void {
    this.#news.wake();
    const id = this.controllerId;
    const isReady = id !== this.nodeId || this.#leader.active !== undefined;
    if (isReady && id !== this.#toldId) {
      this.#toldId = id;
      for (const listener of [...this.#listeners]) {
        listener(id);
      }
    }
  }

  /** The controller can tell a disk that was set back by the epoch that it knows. */
  #completed(name: CommandName, request: unknown): unknown {
    return name === "registerBroker"
      ? {
          previousBrokerEpoch: this.#brokerEpoch,
          metadataOffset: this.#openedOffset ?? this.storedOffset,
          maxMetadataVersion: NEWEST_KNOWN,
          isController: this.#quorum.isLeading,
          ...(request as object),
        }
      : request;
  }

  /**
   * The disk must know the new epoch before it holds anything that this incarnation is counted for.
   */
  async #registered({ nodeId, brokerEpoch }: RegisterBrokerResponse): Promise<void> {
    if (nodeId === this.nodeId) {
      await this.#store.log.whenFlushed(brokerEpoch);
      this.#brokerEpoch = brokerEpoch;
      this.#openedOffset = undefined;
      await this.#options.logs.markStopAsReported().catch((error: unknown) => {
        this.#options.runtime.logger.warn(
          { error },
          "the next start reports the same damage again",
        );
      });
    }
  }
}

function logRole(logger: Logger, { reason, ...fields }: RoleChange): void {
  logger.info({ ...fields }, `metadata quorum: ${reason}`);
}

const doubtsOf = (fitness: FitnessKeeper, quorum: Quorum): Doubts => ({
  isLinkInDoubt: (from, to) => fitness.isLinkInDoubt(from, to),
  isDiskInDoubt: (nodeId) => fitness.isDiskInDoubt(nodeId),
  roomOf: (nodeId) => fitness.roomOf(nodeId),
  isControllerInDoubt: () => quorum.isMajoritySilent,
});
