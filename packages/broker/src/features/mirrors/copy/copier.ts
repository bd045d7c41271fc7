// Copies a mirror's partitions that this broker leads, with one fetch loop for each source broker.

import { type Mirror, mirroredTopics, mirrorsOf } from "@millrace/controller";
import { type NodeId, reasonOf } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import type { Leaderships, LeaderWork } from "../../../partitions/leaderships.js";
import type { Partition } from "../../../partitions/partition.js";
import { InternalProducer } from "../../../partitions/producers/internal-producer.js";
import { hasSlept } from "../../../util/has-slept.js";
import { within } from "../../../util/within.js";
import { isCopying } from "../phases.js";
import { causeOf, Problems, startOver } from "../problems.js";
import type { SchemaFollower } from "../schemas/schema-follower.js";
import type { FetchedPartition, Source } from "../sources/source.js";
import type { Worker, WorkerContext } from "../workers/worker.js";
import { compareEpochs } from "./compare-epochs.js";
import { PartitionCopy, type SentFetch } from "./partition-copy.js";
import { Throttle } from "./throttle.js";

const MIB = 1024 * 1024;
/** The bytes in flight for all loops. A long link needs large responses to stay full. */
const WINDOW_BYTES = new Budget("mirror.window.bytes", 16 * MIB);
const FETCH_BYTES_MIN = MIB / 4;
/** A fetch that takes longer makes the next one smaller, so that a slow link meets no timeout. */
const FETCH_MS_MAX = 2_000;
/** The delay after a small response, so that a busy source gets few large fetches. */
const LINGER_MS = 20;
/** One slow replica must not hold up all partitions of a loop for longer. */
const REPLICATION_WAIT_MS = 1_000;
const ROUTE_INTERVAL_MS = 500;

export class Copier implements Worker {
  readonly problems: Problems;
  readonly #context: WorkerContext;
  readonly #source: Source;
  readonly #schemas: SchemaFollower | undefined;
  readonly #throttle: Throttle;
  /** Partitions that got records move to the end, so that all get their turn. */
  readonly #copies = new Map<Partition, PartitionCopy>();
  readonly #loops = new Map<NodeId, Promise<void>>();
  readonly #led: Leaderships<LeaderWork>;
  /** The entries of the mirrored topics that `#led` has followed. */
  #entries: ReturnType<typeof mirroredTopics> | undefined;
  #routedMs = Number.NEGATIVE_INFINITY;

  constructor(context: WorkerContext, source: Source, schemas: SchemaFollower | undefined) {
    const { clock } = context.broker.runtime;
    this.problems = new Problems(clock);
    this.#context = context;
    this.#source = source;
    this.#schemas = schemas;
    this.#throttle = new Throttle(clock, context.settings.bytesPerSecond);
    this.#led = context.broker.partitions.whileLeading(
      (partition) => this.#isCopied(partition),
      (partition) => this.#adopt(partition),
    );
  }

  lagOf(partition: Partition) {
    const nowMs = this.#context.broker.runtime.clock.nowMs();
    return this.#copies.get(partition)?.lag.read(nowMs, partition.log.newestTimestamp);
  }

  comparedEpochOf(partition: Partition): number {
    return this.#copies.get(partition)?.comparedEpoch ?? -1;
  }

  async step(mirror: Mirror): Promise<void> {
    const entries = mirroredTopics(this.#context.broker.controller.image);
    if (entries !== this.#entries) {
      this.#entries = entries;
      this.#led.refresh();
    }
    for (const copy of [...this.#copies.values()]) {
      await this.#storeDivergence(copy).catch((error: unknown) => this.#failed(copy, error));
      await copy.trim().catch((error: unknown) => this.#failed(copy, error));
      if (!isCopying(mirror)) {
        copy.route = undefined;
        this.problems.clear(copy.name);
      }
    }
    if (isCopying(mirror)) {
      await this.#findRoutes();
    }
    for (const { route } of this.#copies.values()) {
      if (route !== undefined && !this.#loops.has(route.leaderId)) {
        const { leaderId } = route;
        const loop = this.#fetchLoop(leaderId).finally(() => this.#loops.delete(leaderId));
        this.#loops.set(leaderId, loop);
      }
    }
  }

  async stopped(): Promise<void> {
    await Promise.all(this.#loops.values());
    this.#led.close();
  }

  #isCopied({ topicId }: Partition): boolean {
    const { broker, settings } = this.#context;
    const entry = mirroredTopics(broker.controller.image).get(topicId);
    return (
      entry?.mirror === settings.name && entry.phase === "copying" && entry.divergence === null
    );
  }

  #adopt(partition: Partition): LeaderWork {
    const copy = new PartitionCopy(this.#context.broker, partition);
    this.#copies.set(partition, copy);
    return {
      stop: () => {
        copy.route = undefined;
        this.#copies.delete(partition);
        this.problems.clear(copy.name);
      },
    };
  }

  async #storeDivergence({ divergence, partition }: PartitionCopy): Promise<void> {
    const { broker, own, settings } = this.#context;
    const { image } = broker.controller;
    const { topicId } = partition;
    const [mirror, entry] = [
      mirrorsOf(image).get(settings.name),
      mirroredTopics(image).get(topicId),
    ];
    if (divergence !== undefined && mirror !== undefined && entry?.divergence === null) {
      await own.store(mirror, { topics: [{ topicId, entry: { ...entry, divergence } }] });
    }
  }

  async #findRoutes(): Promise<void> {
    const nowMs = this.#context.broker.runtime.clock.monotonicMs();
    const lost = [...this.#copies.values()].filter(({ route }) => route === undefined);
    if (lost.length === 0 || nowMs - this.#routedMs < ROUTE_INTERVAL_MS) {
      return;
    }
    this.#routedMs = nowMs;
    const described = this.#source.describe();
    for (const copy of lost) {
      try {
        await copy.follow(await described);
        if (copy.route === undefined) {
          this.problems.clear(copy.name);
        }
      } catch (error) {
        this.#report(copy, error);
      }
    }
    if (this.#source.sendFetch !== undefined) {
      await compareEpochs(lost, this.#source.sendFetch);
    }
  }

  /** Fetches the next response while the previous one is written. Never rejects. */
  async #fetchLoop(leaderId: NodeId): Promise<void> {
    const { broker, signal } = this.#context;
    const { clock } = broker.runtime;
    let maxBytes = MIB;
    let stored: Promise<unknown> = Promise.resolve();
    while (!signal.aborted) {
      const fetches = [...this.#copies.values()].flatMap((copy) => {
        const asked = copy.route?.leaderId === leaderId ? copy.ask() : undefined;
        return asked === undefined ? [] : [{ copy, asked }];
      });
      if (fetches.length === 0) {
        break;
      }
      const share = Math.max(FETCH_BYTES_MIN, WINDOW_BYTES.limit / Math.max(1, this.#loops.size));
      const limit = Math.min(share, WINDOW_BYTES.limit, this.#throttle.transferBytes);
      maxBytes = Math.floor(Math.min(maxBytes, limit));
      const startedMs = clock.monotonicMs();
      const wanted = fetches.map(({ asked }) => asked);
      const results = await this.#source
        .fetch(leaderId, wanted, maxBytes)
        .catch((error: unknown) => {
          for (const { copy } of fetches) {
            this.#failed(copy, error);
          }
          return [];
        });
      const isQuick = clock.monotonicMs() - startedMs < FETCH_MS_MAX;
      maxBytes = isQuick ? maxBytes * 4 : Math.max(FETCH_BYTES_MIN, maxBytes / 2);
      await stored;
      const writes: Promise<void>[] = [];
      let bytes = 0;
      for (const [index, { asked, copy }] of fetches.entries()) {
        const fetched = results[index];
        if (fetched !== undefined && !signal.aborted) {
          await this.#take(copy, { asked, fetched, hadRoom: bytes === 0 });
          bytes += fetched.records.length;
        }
        if (copy.partition.log.logEndOffset > asked.endOffset) {
          writes.push(this.#whenStored(copy));
        }
      }
      stored = Promise.all(writes);
      await this.#throttle.pay(bytes, startedMs, signal);
      if (bytes < MIB) {
        await hasSlept(clock, LINGER_MS, signal);
      }
    }
    await stored;
  }

  /** Never rejects. */
  async #take(
    copy: PartitionCopy,
    { asked, fetched, hadRoom }: { asked: SentFetch; fetched: FetchedPartition; hadRoom: boolean },
  ): Promise<void> {
    const stall = copy.stall(asked, fetched, hadRoom);
    try {
      await this.#schemas?.admit(asked.topic, asked.route, fetched);
      const isTaken = await copy.take(asked, fetched);
      if (stall !== undefined) {
        this.#report(copy, stall);
      } else if (isTaken) {
        this.problems.clear(copy.name);
      }
    } catch (error) {
      this.#refused(copy, error);
    }
  }

  async #whenStored(copy: PartitionCopy): Promise<void> {
    const { partition } = copy;
    if (this.#copies.get(partition) === copy) {
      this.#copies.delete(partition);
      this.#copies.set(partition, copy);
    }
    const lastOffset = partition.log.logEndOffset - 1;
    try {
      await partition.log.whenFlushed(lastOffset);
    } catch (error) {
      this.#failed(copy, error);
      return;
    }
    if (partition.highWatermark <= lastOffset) {
      const replicated = InternalProducer.whenReplicated(partition, lastOffset);
      // The wait only paces the loop: the next leader continues at its own log's end.
      const { clock } = this.#context.broker.runtime;
      await within(clock, REPLICATION_WAIT_MS, replicated).catch(() => undefined);
    }
  }

  #refused(copy: PartitionCopy, error: unknown): void {
    if (causeOf(error) === "diverged") {
      const { partition, topic } = copy.partition;
      copy.divergence = `the source lost records of partition ${partition}: ${reasonOf(error)}; ${startOver(topic)}`;
    }
    this.#failed(copy, error);
  }

  #failed(copy: PartitionCopy, error: unknown): void {
    copy.route = undefined;
    this.#report(copy, error);
  }

  #report(copy: PartitionCopy, error: unknown): void {
    if (this.#copies.get(copy.partition) === copy) {
      this.problems.report(copy.name, error);
    }
  }
}
