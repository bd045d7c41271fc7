// Fetches from one leader node, on one connection, for all partitions that it leads and this node
// follows: one fetch at a time, which waits at the leader until there is something. The next fetch
// carries the flushed offsets (flush-wait.ts). Those that are flushed later are reported separately.

import { Backoff } from "@millrace/client-core";
import {
  isMillraceError,
  type NodeId,
  type RequestOf,
  type ResponseOf,
  reasonOf,
} from "@millrace/protocol";
import type { Logger, ServerRuntime, Timer } from "@millrace/runtime";
import { type Work, YoungSet } from "@millrace/runtime/internal";
import type { NodeChannelName, NodeRequests } from "../nodes/node-requests.js";
import { PartitionMap, type PartitionName } from "../util/partition-map.js";
import { FlushWait } from "./flush-wait.js";
import type { Next, ReplicaFollower } from "./replica-follower.js";

const MAX_WAIT_MS = 500;
const FETCH_BYTES_MAX = 10 * 1024 * 1024;
/** After a larger response the next one is fetched while the disk works. */
const SMALL_BYTES_MAX = 256 * 1024;
/** Beyond the time that the leader may wait. */
const TIMEOUT_MS = 5_000;
/**
 * A leader that does not know yet that it leads is asked again after this long; then after twice
 * the time, and so on.
 */
const ASK_AGAIN_MS = 10;
const ASK_AGAIN_MAX_MS = 1_000;
/** The longest rest between two fetches of replicas that catch up. */
const REST_MAX_MS = 100;

type Progress = RequestOf<"replicaProgress">["partitions"];

export interface ReplicaFetcherOptions {
  readonly runtime: Pick<ServerRuntime, "clock" | "random" | "stalls">;
  readonly logger: Logger;
  readonly nodes: NodeRequests;
  readonly nodeId: NodeId;
  readonly leaderId: NodeId;
  readonly channel: Extract<NodeChannelName, "replica" | "catch-up">;
  /** This node's, as the metadata knows it. */
  readonly brokerEpoch: () => number;
  /** The replica keeps up with those in sync. */
  readonly onKeepingUp: (follower: ReplicaFollower) => void;
}

interface Followed {
  readonly follower: ReplicaFollower;
  readonly unsubscribe: () => void;
  /** When it could not go on the last time. */
  againMs: number;
  /** The flushed offset at the last refusal; undefined once the replica has made progress. */
  refusedAt?: number | undefined;
}

export class ReplicaFetcher {
  readonly #options: ReplicaFetcherOptions;
  readonly #followed = new PartitionMap<Followed>();
  /** The next fetch must name these partitions. */
  readonly #toAsk = new YoungSet<ReplicaFollower>();
  readonly #forgotten = new PartitionMap<PartitionName>();
  readonly #flushWait: FlushWait;
  readonly #flushed = new YoungSet<ReplicaFollower>();
  /** 0: the leader does not know this connection. */
  #sessionEpoch = 0;
  /** As the leader knows it. */
  #brokerEpoch = -1;
  #isRunning = false;
  #isFetching = false;
  #isReporting = false;
  /** The session epoch of an outdated fetch that waits at the leader. */
  #fetchToEnd = 0;
  #pause: { readonly timer: Timer; readonly end: () => void } | undefined;
  #wasTold = false;

  constructor(options: ReplicaFetcherOptions) {
    this.#options = options;
    this.#flushWait = new FlushWait(options.runtime.clock);
  }

  get isIdle(): boolean {
    return this.#followed.isEmpty;
  }

  add(follower: ReplicaFollower): void {
    const { flushedOffset, logStartOffset } = follower.log;
    let reportedStart = logStartOffset;
    let reportedOffset = flushedOffset;
    const unsubscribe = follower.log.subscribe(() => {
      if (follower.log.flushedOffset !== reportedOffset) {
        reportedOffset = follower.log.flushedOffset;
        follower.remember();
        this.#report(follower);
      }
      // The leader learns the log start from a fetch, and a deletion of records waits for it.
      if (follower.log.logStartOffset !== reportedStart) {
        reportedStart = follower.log.logStartOffset;
        this.#ask(follower);
      }
      if (follower.fellBack()) {
        this.#afterwards(follower, { refusal: "fetched records could not be written to the disk" });
      }
      this.#flushWait.moved(follower.log);
    });
    this.#followed.set(follower.log, { follower, unsubscribe, againMs: ASK_AGAIN_MS });
    this.#forgotten.delete(follower.log);
    this.#ask(follower);
    if (!this.#isRunning) {
      this.#isRunning = true;
      void this.#run();
    }
  }

  remove(follower: ReplicaFollower): void {
    const followed = this.#followed.get(follower.log);
    if (followed?.follower === follower) {
      followed.unsubscribe();
      this.#followed.delete(follower.log);
      this.#toAsk.delete(follower);
      this.#flushed.delete(follower);
      this.#options.runtime.stalls?.resolved(this.#workOf(follower));
      const { topicId, partition } = follower.log;
      this.#forgotten.set(follower.log, { topicId, partition });
      this.#wakeWhenIdle();
    }
  }

  /** Reports corrupt logs to the leader, until it allows them to be rebuilt. */
  reportDamage(): void {
    for (const { follower } of this.#followed.values()) {
      if (follower.log.damage !== undefined) {
        this.#report(follower);
      }
    }
  }

  /** Adds the partition to the next fetch, and ends the fetch that waits at the leader. */
  #ask(follower: ReplicaFollower): void {
    if (this.#followed.get(follower.log)?.follower !== follower) {
      return;
    }
    this.#toAsk.add(follower);
    if (this.#isFetching) {
      this.#fetchToEnd = this.#sessionEpoch;
      this.#reportSoon();
    }
  }

  #wakeWhenIdle(): void {
    if (this.isIdle) {
      this.#pause?.end();
    }
  }

  #report(follower: ReplicaFollower): void {
    this.#flushed.add(follower);
    this.#reportSoon();
  }

  get #waitsInVain(): boolean {
    return this.#isFetching && this.#fetchToEnd === this.#sessionEpoch;
  }

  /** One report at a time; what is flushed by the same sync goes together. */
  #reportSoon(): void {
    if (!this.#isReporting && this.#sessionEpoch > 0 && !this.#flushWait.isWaiting) {
      this.#isReporting = true;
      this.#options.runtime.clock.defer(() => void this.#reportAll());
    }
  }

  async #reportAll(): Promise<void> {
    try {
      while (this.#sessionEpoch > 0 && (this.#flushed.size > 0 || this.#waitsInVain)) {
        const partitions = [...this.#flushed].map(progressOf);
        const endFetch = this.#waitsInVain;
        this.#flushed.clear();
        this.#fetchToEnd = 0;
        await this.#tell(partitions, endFetch);
      }
    } catch {
      // The connection broke: the next session begins with all of it.
    } finally {
      this.#isReporting = false;
    }
  }

  async #tell(partitions: Progress, endFetch: boolean): Promise<void> {
    const { nodes, nodeId: replicaId, leaderId, channel } = this.#options;
    const { body } = await nodes.request(
      leaderId,
      "replicaProgress",
      { replicaId, replicaEpoch: this.#brokerEpoch, endFetch, partitions },
      { channel, timeoutMs: TIMEOUT_MS },
    );
    for (const place of body.startAnew) {
      const follower = this.#followed.get(place)?.follower;
      if (follower?.log.damage !== undefined) {
        this.#afterwards(
          follower,
          follower.startAnew().then(() => "ask"),
        );
      }
    }
  }

  async #run(): Promise<void> {
    const { runtime, logger, leaderId, channel } = this.#options;
    const backoff = new Backoff({ initialMs: 20, maxMs: 1_000, random: runtime.random });
    const work = {
      operation: `fetching from broker ${leaderId}`,
      subject: `${channel} connection`,
    };
    let failures = 0;
    while (!this.isIdle) {
      try {
        await this.#exchange();
        failures = 0;
        this.#wasTold = false;
        runtime.stalls?.resolved(work);
      } catch (error) {
        runtime.stalls?.retrying(work, error);
        if (!this.#wasTold && !this.isIdle) {
          this.#wasTold = true;
          const why = isMillraceError(error) ? { reason: reasonOf(error) } : { error };
          logger.warn({ leaderId, channel, ...why }, "replicas cannot be fetched; trying again");
        }
        this.#sessionEpoch = 0;
        await this.#rest(backoff.delayMs(failures));
        failures++;
      }
    }
    runtime.stalls?.resolved(work);
    this.#sessionEpoch = 0;
    this.#isRunning = false;
  }

  async #exchange(): Promise<void> {
    const { nodes, nodeId: replicaId, leaderId, channel, runtime, brokerEpoch } = this.#options;
    if (this.#sessionEpoch === 0 || this.#brokerEpoch !== brokerEpoch()) {
      this.#sessionEpoch = 0;
      this.#brokerEpoch = brokerEpoch();
      await this.#tell([], false);
      this.#forgotten.clear();
      for (const { follower } of this.#followed.values()) {
        this.#toAsk.add(follower);
      }
    }
    const request: RequestOf<"fetch"> = {
      replicaId,
      maxWaitMs: MAX_WAIT_MS,
      minBytes: 1,
      maxBytes: FETCH_BYTES_MAX,
      isolationLevel: 0,
      sessionId: this.#sessionEpoch === 0 ? 0 : 1,
      sessionEpoch: this.#sessionEpoch,
      partitions: this.#takeWanted(),
      forgotten: this.#forgotten.values(),
      rack: null,
    };
    this.#forgotten.clear();
    this.#isFetching = true;
    this.#sessionEpoch++;
    if (this.#flushed.size > 0) {
      this.#reportSoon();
    }
    const startMs = runtime.clock.monotonicMs();
    const timeoutMs = MAX_WAIT_MS + TIMEOUT_MS;
    try {
      const answer = await nodes.request(leaderId, "fetch", request, { channel, timeoutMs });
      this.#isFetching = false;
      this.#takeAll(answer.body.partitions, answer.records);
      answer.release?.();
      await this.#flushWait.wait();
      if (channel === "catch-up" && answer.records.length > 0) {
        // Half of the time belongs to others.
        const tookMs = runtime.clock.monotonicMs() - startMs;
        await runtime.clock.sleep(Math.min(tookMs, REST_MAX_MS));
      }
    } finally {
      this.#isFetching = false;
    }
  }

  /** Returns the partitions of the next fetch. One that is being truncated joins a later fetch. */
  #takeWanted(): RequestOf<"fetch">["partitions"] {
    const wanted = [];
    for (const follower of this.#toAsk) {
      if (follower.truncation !== undefined) {
        void follower.truncation.then(() => this.#ask(follower));
      } else if (follower.log.damage === undefined && !this.#isHeld(follower)) {
        wanted.push(follower.wanted());
        this.#flushed.delete(follower);
      }
    }
    this.#toAsk.clear();
    return wanted;
  }

  #isHeld(follower: ReplicaFollower): boolean {
    return follower.gate?.holds(follower.log.logEndOffset, () => this.#ask(follower)) === true;
  }

  #takeAll(answers: ResponseOf<"fetch">["partitions"], records: Uint8Array): void {
    const isSmall = this.#options.channel === "replica" && records.length <= SMALL_BYTES_MAX;
    let position = 0;
    for (const answer of answers) {
      const end = position + answer.recordsLength;
      const follower = this.#followed.get(answer)?.follower;
      if (follower !== undefined) {
        this.#afterwards(follower, follower.take(answer, records.subarray(position, end)));
        if (isSmall && end > position) {
          this.#flushWait.add(follower.log);
        }
      }
      position = end;
    }
  }

  #afterwards(follower: ReplicaFollower, next: Next | Promise<Next>): void {
    if (next instanceof Promise) {
      next.then(
        (later) => this.#afterwards(follower, later),
        // A full disk, say; a fault of it that is final stops the broker.
        (refusal: unknown) => this.#afterwards(follower, { refusal }),
      );
      return;
    }
    const followed = this.#followed.get(follower.log);
    const { clock, stalls } = this.#options.runtime;
    if (typeof next === "object" && followed !== undefined) {
      followed.refusedAt = follower.log.flushedOffset;
      stalls?.retrying(this.#workOf(follower), next.refusal);
      clock.setTimer(followed.againMs, () => this.#ask(follower));
      followed.againMs = Math.min(2 * followed.againMs, ASK_AGAIN_MAX_MS);
      return;
    }
    if (followed !== undefined) {
      followed.againMs = ASK_AGAIN_MS;
    }
    // An append that a full disk discards a moment later is no progress.
    const refusedAt = followed?.refusedAt;
    const isCured = next === "wait" || follower.log.flushedOffset !== refusedAt;
    if (followed !== undefined && refusedAt !== undefined && isCured) {
      followed.refusedAt = undefined;
      stalls?.resolved(this.#workOf(follower));
    }
    if (next === "ask") {
      this.#ask(follower);
    }
    if (follower.isKeepingUp && this.#options.channel === "catch-up") {
      this.#options.onKeepingUp(follower);
    }
  }

  #workOf({ log }: ReplicaFollower): Work {
    const operation = `replication from broker ${this.#options.leaderId}`;
    return { operation, subject: `${log.topic}-${log.partition}` };
  }

  #rest(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        this.#pause?.timer.cancel();
        this.#pause = undefined;
        resolve();
      };
      this.#pause = { timer: this.#options.runtime.clock.setTimer(delayMs, end), end };
    });
  }
}

function progressOf({ log, leaderEpoch }: ReplicaFollower): Progress[number] {
  const { topicId, partition, flushedOffset, damage } = log;
  return {
    topicId,
    partition,
    leaderEpoch,
    flushedOffset: damage === undefined ? flushedOffset : -1,
  };
}
