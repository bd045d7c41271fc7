// All replicas of this node that have others elsewhere: which of them lead, and from which nodes
// the others fetch.

import {
  type ClusterMetadata,
  minInsyncReplicas,
  needsFullDisks,
  type PartitionImage,
  readBarrier,
} from "@millrace/controller";
import { MillraceError, type NodeId, type Offset } from "@millrace/protocol";
import type { Logger, ServerRuntime, Timer } from "@millrace/runtime";
import { SharedRun } from "@millrace/runtime";
import type { Log, LogManager } from "@millrace/storage";
import { decodeProducerSnapshot } from "@millrace/storage";
import type { NodeRequests } from "../nodes/node-requests.js";
import type { CheckedRestartsFile } from "./comparing/checked-restarts-file.js";
import { Comparisons } from "./comparing/comparisons.js";
import { CopyWatch } from "./comparing/copy-watch.js";
import { MissedRestarts } from "./comparing/missed-restarts.js";
import { SetAside } from "./comparing/set-aside.js";
import { type GuardServices, TruncationGuard } from "./comparing/truncation-guard.js";
import { IsrChanges } from "./isr-changes.js";
import { MoveLimits } from "./move-limits.js";
import { ReplicaFetcher, type ReplicaFetcherOptions } from "./replica-fetcher.js";
import { type LocalStart, ReplicaFollower } from "./replica-follower.js";
import { ReplicaLeader } from "./replica-leader.js";
import type { ReturnedLog } from "./returned-log.js";
import { WatermarkMonitor } from "./watermark-monitor.js";

export interface ReplicationOptions {
  readonly runtime: Pick<
    ServerRuntime,
    "clock" | "compute" | "fileSystem" | "random" | "logger" | "stalls"
  >;
  readonly logs: LogManager;
  readonly controller: ClusterMetadata;
  readonly nodes: NodeRequests;
  /** Drawn at this start: what an earlier one led it leads no more. */
  readonly incarnationId: string;
  /** `replica.lag.time.max.ms`. */
  readonly lagMaxMs: number;
  readonly checkedRestarts: CheckedRestartsFile;
}

export interface FollowOptions {
  /** As far as this node knew it before. */
  readonly highWatermark: Offset;
  readonly isIndexing: () => boolean;
  readonly returned: ReturnedLog;
}

/** The metadata counts as current for this long after the controller has confirmed it. */
const CURRENT_MS = 1_000;

export class Replication {
  readonly moves: MoveLimits;
  readonly setAside: SetAside;
  readonly copyWatch: CopyWatch;
  readonly #guards: GuardServices;
  readonly #options: ReplicationOptions;
  readonly #logger: Logger;
  readonly #isrChanges: IsrChanges;
  readonly #watermarks: WatermarkMonitor;
  readonly #fetchers = new Map<string, ReplicaFetcher>();
  readonly #followers = new Set<ReplicaFollower>();
  #timer: Timer | undefined;
  #isClosed = false;
  #refreshedMs = Number.NEGATIVE_INFINITY;
  readonly #refresh = new SharedRun(() => this.#refreshOnce());

  readonly #brokerEpoch = (): number =>
    this.#options.controller.image.brokers.get(this.nodeId)?.brokerEpoch ?? -1;

  constructor(options: ReplicationOptions) {
    const { runtime, controller, lagMaxMs, logs, nodes } = options;
    const { clock, stalls } = runtime;
    this.#options = options;
    this.moves = new MoveLimits(clock, controller);
    this.#logger = runtime.logger.child({ component: "replication" });
    this.#isrChanges = new IsrChanges({
      clock,
      controller,
      lagMaxMs,
      stalls,
      logger: this.#logger,
    });
    this.#watermarks = new WatermarkMonitor({ clock, stalls });
    this.setAside = new SetAside(options);
    this.copyWatch = new CopyWatch(options);
    const { nodeId } = controller;
    this.#guards = {
      controller,
      comparisons: new Comparisons({ clock, nodes, nodeId, brokerEpoch: this.#brokerEpoch }),
      restarts: new MissedRestarts({
        controller,
        logs,
        file: options.checkedRestarts,
        logger: this.#logger,
        isRegistered: () => this.isRegistered,
      }),
      setAside: this.setAside,
    };
  }

  get nodeId(): NodeId {
    return this.#options.controller.nodeId;
  }

  /**
   * Whether the metadata knows this incarnation. An earlier one may have written records and lost
   * them, and others would get their places in the same leader epoch.
   */
  get isRegistered(): boolean {
    const { controller, incarnationId } = this.#options;
    return controller.image.brokers.get(controller.nodeId)?.incarnationId === incarnationId;
  }

  /** This node leads from now on. `onMoved`: the high watermark, or the start of the log. */
  lead(
    log: Log,
    partition: PartitionImage,
    { highWatermark, onMoved }: { readonly highWatermark: Offset; readonly onMoved: () => void },
  ): ReplicaLeader {
    const { controller } = this.#options;
    const leader = new ReplicaLeader({
      log,
      nodeId: controller.nodeId,
      partition,
      highWatermark,
      minInsyncReplicas: minInsyncReplicas(controller.image, partition),
      onMoved,
      onIsrDue: (due) => {
        this.#isrChanges.consider(due);
        // The periodic check of the ISR also finds records whose write hangs, and so tells no watcher.
        this.#watermarks.consider(due);
      },
    });
    this.#isrChanges.add(leader);
    this.#watermarks.add(leader);
    return leader;
  }

  /** The leader's entry in the metadata changed, or the topic's configuration. */
  update(leader: ReplicaLeader, partition: PartitionImage): void {
    leader.update(partition, minInsyncReplicas(this.#options.controller.image, partition));
  }

  stopLeading(leader: ReplicaLeader): void {
    this.#isrChanges.remove(leader);
    this.#watermarks.remove(leader);
    leader.end();
  }

  /** Another node leads from now on. */
  follow(
    log: Log,
    partition: PartitionImage,
    { highWatermark, isIndexing, returned }: FollowOptions,
  ): ReplicaFollower {
    const { leader: leaderId, leaderEpoch, isr } = partition;
    const isInSync = isr.includes(this.#options.controller.nodeId);
    const askLocalStart = () => this.#askLocalStart(partition);
    const follower = new ReplicaFollower({
      log,
      guard: new TruncationGuard(this.#guards, { log, leaderId, leaderEpoch }),
      leaderId,
      leaderEpoch,
      highWatermark,
      isInSync,
      askLocalStart,
      gate: this.moves.gateFor(log, this.nodeId),
      delaysJoin: () => this.#isPlannedMove(log) && isIndexing(),
      mayUseReserve: () => this.#needsFullDisks(log),
      history: { returned, refreshMetadata: () => this.#refreshMetadata() },
    });
    this.#followers.add(follower);
    this.#fetcherOf(follower).add(follower);
    this.#timer ??= this.#options.runtime.clock.setTimer(this.#damageCheckMs, () => this.#check());
    return follower;
  }

  #needsFullDisks({ partition, topicId }: Log): boolean {
    const { image } = this.#options.controller;
    const state = image.topicsById.get(topicId)?.partitions[partition];
    return state !== undefined && needsFullDisks(image, state);
  }

  stopFollowing(follower: ReplicaFollower): void {
    follower.end();
    this.#followers.delete(follower);
    for (const fetcher of this.#fetchers.values()) {
      fetcher.remove(follower);
    }
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Stops at once. The promise waits for a write that has begun, and never rejects. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#isrChanges.close();
    this.#watermarks.close();
    for (const follower of [...this.#followers]) {
      this.stopFollowing(follower);
    }
    return this.#guards.restarts.close();
  }

  /** Whether a move adds this replica to a partition that is safe and writable without it. */
  #isPlannedMove({ partition, topicId }: Log): boolean {
    const { image } = this.#options.controller;
    const state = image.topicsById.get(topicId)?.partitions[partition];
    if (state === undefined || state.isr.includes(this.nodeId)) {
      return false;
    }
    const { addingReplicas, isr, replicas } = state;
    return (
      replicas.every((nodeId) => isr.includes(nodeId) || addingReplicas.includes(nodeId)) &&
      isr.length >= minInsyncReplicas(image, state)
    );
  }

  #refreshMetadata(): Promise<void> | undefined {
    const ageMs = this.#options.runtime.clock.monotonicMs() - this.#refreshedMs;
    return ageMs < CURRENT_MS ? undefined : this.#refresh.run();
  }

  async #refreshOnce(): Promise<void> {
    const { controller, runtime } = this.#options;
    const startMs = runtime.clock.monotonicMs();
    await readBarrier(controller);
    if (!this.isRegistered) {
      throw new MillraceError("BROKER_ID_NOT_REGISTERED", "this broker has not registered yet");
    }
    this.#refreshedMs = startMs;
  }

  async #askLocalStart({
    leader,
    leaderEpoch,
    partition,
    topicId,
  }: PartitionImage): Promise<LocalStart> {
    const { nodes, runtime } = this.#options;
    const request = { topicId, partition, currentLeaderEpoch: leaderEpoch };
    const { body } = await nodes.request(leader, "describeLocalStart", request, {
      channel: "catch-up",
    });
    const snapshot = decodeProducerSnapshot(body.producers, runtime.compute);
    if (snapshot === undefined) {
      throw new MillraceError("CORRUPT_MESSAGE", `broker ${leader} sent unreadable producer state`);
    }
    return { offset: body.offset, producers: snapshot.producers };
  }

  get #damageCheckMs(): number {
    return this.#options.lagMaxMs / 2;
  }

  #check(): void {
    for (const fetcher of this.#fetchers.values()) {
      fetcher.reportDamage();
    }
    this.#timer = this.#options.runtime.clock.setTimer(this.#damageCheckMs, () => this.#check());
  }

  /**
   * Those that catch up have a connection of their own: what they need is much, and would be in the
   * way of the others.
   */
  #fetcherOf({ leaderId, isKeepingUp }: ReplicaFollower): ReplicaFetcher {
    const channel = isKeepingUp ? "replica" : "catch-up";
    const key = `${leaderId} ${channel}`;
    const fetcher = this.#fetchers.get(key) ?? this.#createFetcher(leaderId, channel);
    this.#fetchers.set(key, fetcher);
    return fetcher;
  }

  #createFetcher(leaderId: NodeId, channel: ReplicaFetcherOptions["channel"]): ReplicaFetcher {
    const { runtime, controller, nodes } = this.#options;
    const { nodeId } = controller;
    return new ReplicaFetcher({
      runtime,
      logger: this.#logger,
      nodes,
      nodeId,
      leaderId,
      channel,
      brokerEpoch: this.#brokerEpoch,
      onKeepingUp: (follower) => {
        this.#fetchers.get(`${leaderId} ${channel}`)?.remove(follower);
        this.#fetcherOf(follower).add(follower);
      },
    });
  }
}
