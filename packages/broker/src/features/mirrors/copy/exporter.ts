// Sends the committed records of the partitions that this broker leads to Apache Kafka. Kafka
// assigns the offsets, so each record carries its own in a header. The positions are the offsets
// of a consumer group, committed after each acknowledged pass: delivery is at least once.

import type { Mirror } from "@millrace/controller";
import { MillraceError, type NodeId } from "@millrace/protocol";
import { Budget, joined } from "@millrace/runtime";
import { DECOMPRESSED_BYTES_MAX } from "../../../partitions/appending/compressed-contents.js";
import { ensureDownload } from "../../../partitions/ensure-download.js";
import { COMMITTED, type Partition } from "../../../partitions/partition.js";
import { partitionKey } from "../../../util/partition-map.js";
import { demandSuccess } from "../../cluster-requests.js";
import { fault, Problems } from "../problems.js";
import type { KafkaCluster, KafkaTopic } from "../sources/kafka-cluster.js";
import { TRANSFER_TIMEOUT_MS } from "../sources/source.js";
import { checkNoLoop, matchingTopics, partitionName } from "../topics.js";
import { LagMeter } from "../workers/lag.js";
import type { Worker, WorkerContext } from "../workers/worker.js";
import { type Repacked, repack } from "./repack.js";
import { Throttle } from "./throttle.js";

const BATCH_BYTES_MAX = new Budget("export.batch.bytes", 512 * 1024);
const PASS_BYTES_MAX = new Budget("export.pass.bytes", 8 * 1024 * 1024);
/** A step ends after this time, so that a pause takes effect. */
const STEP_MS_MAX = 1_000;
/** Idle positions are committed again, because a group's offsets expire. */
const COMMIT_INTERVAL_MS = 3_600_000;

export const exportGroup = ({ name }: Pick<Mirror, "name">): string => `millrace-mirror-${name}`;

interface Cursor {
  readonly partition: Partition;
  readonly leaderEpoch: number;
  readonly lag: LagMeter;
  /** Undefined: the position has to be read from the group. */
  position: number | undefined;
  committedMs: number;
}

interface Parcel extends Repacked {
  readonly cursor: Cursor;
}

export class Exporter implements Worker {
  readonly problems: Problems;
  readonly #context: WorkerContext;
  readonly #target: KafkaCluster;
  readonly #throttle: Throttle;
  #cursors = new Map<Partition, Cursor>();
  #topics: ReadonlyMap<string, KafkaTopic> | undefined;

  constructor(context: WorkerContext, target: KafkaCluster) {
    const { clock } = context.broker.runtime;
    this.problems = new Problems(clock);
    this.#context = context;
    this.#target = target;
    this.#throttle = new Throttle(clock, context.settings.bytesPerSecond);
  }

  lagOf(partition: Partition) {
    return this.#cursors.get(partition)?.lag.read(this.#context.broker.runtime.clock.nowMs(), -1);
  }

  async step(mirror: Mirror): Promise<void> {
    const { broker, signal } = this.#context;
    const { clock } = broker.runtime;
    const untilMs = clock.monotonicMs() + STEP_MS_MAX;
    await this.problems.attempt("", async () => {
      await this.#adoptPartitions(mirror);
      let hasMore = mirror.state === "running";
      while (hasMore && !signal.aborted && clock.monotonicMs() < untilMs) {
        hasMore = await this.#pass(mirror);
      }
    });
    for (const { lag, partition, position } of this.#cursors.values()) {
      if (position !== undefined) {
        lag.observe(position, partition.lastStableOffset, clock.nowMs());
      }
    }
    this.problems.endPass();
  }

  async #adoptPartitions(mirror: Mirror): Promise<void> {
    const { broker, own } = this.#context;
    const topics = matchingTopics(broker.controller.image, mirror.pattern);
    const led = new Set<Partition>();
    for (const topic of topics) {
      await this.problems.attempt(topic.name, () => {
        checkNoLoop(broker, topic, mirror.remoteClusterId);
        broker.partitions.ledOf(topic).forEach((partition) => void led.add(partition));
      });
    }
    for (const [partition, { leaderEpoch }] of this.#cursors) {
      if (!led.has(partition) || partition.leaderEpoch !== leaderEpoch) {
        this.#cursors.delete(partition);
      }
    }
    for (const partition of [...led].filter((each) => !this.#cursors.has(each))) {
      const unread = { position: undefined, committedMs: Number.NEGATIVE_INFINITY };
      const { leaderEpoch } = partition;
      this.#cursors.set(partition, { partition, leaderEpoch, lag: new LagMeter(), ...unread });
    }
    const unknown = [...this.#cursors.values()].filter(({ position }) => position === undefined);
    const offsets = unknown.length === 0 ? [] : await own.offsets(exportGroup(mirror));
    const stored = new Map(offsets.map((each) => [partitionKey(each), each.offset]));
    for (const cursor of unknown) {
      cursor.position =
        stored.get(partitionKey(cursor.partition)) ?? cursor.partition.logStartOffset;
    }
  }

  /** Sends one batch for each partition that has records. Returns whether any was acknowledged. */
  async #pass(mirror: Mirror): Promise<boolean> {
    const { broker, own, signal } = this.#context;
    const startedMs = broker.runtime.clock.monotonicMs();
    const passBytes = Math.min(PASS_BYTES_MAX.limit, this.#throttle.transferBytes);
    const parcels: Parcel[] = [];
    let bytes = 0;
    for (const cursor of [...this.#cursors.values()]) {
      if (bytes < passBytes && cursor.position !== undefined) {
        await this.problems.attempt(partitionName(cursor.partition), async () => {
          const parcel = await this.#pack(cursor, Math.min(passBytes, BATCH_BYTES_MAX.limit));
          const isDue = startedMs - cursor.committedMs >= COMMIT_INTERVAL_MS;
          parcels.push(...(parcel.nextOffset !== cursor.position || isDue ? [parcel] : []));
          bytes += parcel.batch?.length ?? 0;
        });
        // The next pass begins with the partitions that this one had no room for.
        this.#cursors.delete(cursor.partition);
        this.#cursors.set(cursor.partition, cursor);
      }
    }
    ensureDownload(
      [...this.#cursors.values()].flatMap(({ partition, position: offset }) =>
        offset === undefined ? [] : { partition, offset },
      ),
    );
    const sent = await this.#send(parcels);
    if (sent.length > 0) {
      const offsets = sent.map(({ cursor, nextOffset: offset }) => {
        cursor.position = offset;
        const { partition, topicId } = cursor.partition;
        return { topicId, partition, offset, metadata: null, progress: null };
      });
      await own.commit(exportGroup(mirror), offsets);
    }
    for (const { cursor } of sent) {
      cursor.committedMs = startedMs;
    }
    await this.#throttle.pay(bytes, startedMs, signal);
    return sent.length > 0;
  }

  async #pack(cursor: Cursor, maxBytes: number): Promise<Parcel> {
    const { partition, position = 0 } = cursor;
    if (partition.offsetProblem(position) !== undefined) {
      cursor.position = undefined;
      throw fault(
        "trimmed",
        `offset ${position} was deleted here before it was sent; to go on, reset the offsets of group ${exportGroup(this.#context.settings)}`,
      );
    }
    const isLoading = partition.wholeLog.needsDownload(position);
    if (position >= partition.lastStableOffset || isLoading) {
      return { cursor, batch: undefined, nextOffset: position };
    }
    const range = { offset: position, maxBytes, minOneBatch: true, isolation: COMMITTED };
    const slice = await partition.read(range);
    const stored = joined(slice.chunks);
    slice.release?.();
    const { maxDecompressedBytes = DECOMPRESSED_BYTES_MAX, maxMessageBytes } = partition.log.config;
    const { compute } = this.#context.broker.runtime;
    const limits = { compute, maxDecompressedBytes, maxBytes: Math.min(maxBytes, maxMessageBytes) };
    return { cursor, ...(await repack(stored, position, limits)) };
  }

  /** Returns the parcels that Kafka has acknowledged, and those without records. */
  async #send(parcels: readonly Parcel[]): Promise<Parcel[]> {
    const full = parcels.filter(({ batch }) => batch !== undefined);
    if (full.length > 0) {
      this.#topics ??= new Map((await this.#target.metadata()).topics.map((it) => [it.name, it]));
    }
    const leaderOf = ({ cursor: { partition } }: Parcel): NodeId =>
      this.#topics
        ?.get(partition.topic)
        ?.partitions.find(({ partitionIndex }) => partitionIndex === partition.partition)
        ?.leaderId ?? -1;
    const sent = await Promise.all(
      [...Map.groupBy(full, leaderOf)].map(([leaderId, led]) => this.#produce(leaderId, led)),
    );
    if (sent.flat().length < full.length) {
      this.#topics = undefined;
    }
    return [...sent.flat(), ...parcels.filter(({ batch }) => batch === undefined)];
  }

  async #produce(leaderId: NodeId, parcels: readonly Parcel[]): Promise<Parcel[]> {
    const topicData = [...Map.groupBy(parcels, ({ cursor }) => cursor.partition.topic)].map(
      ([name, own]) => ({
        name,
        partitionData: own.map(({ batch, cursor }) => ({
          index: cursor.partition.partition,
          records: batch === undefined ? [] : [batch],
        })),
      }),
    );
    const request = { acks: -1, timeoutMs: TRANSFER_TIMEOUT_MS / 2, topicData };
    const response =
      leaderId < 0
        ? Promise.reject(new MillraceError("LEADER_NOT_AVAILABLE", "Kafka has no leader for it"))
        : this.#target.request(leaderId, "produce", request);
    const sent: Parcel[] = [];
    for (const parcel of parcels) {
      const { partition, topic } = parcel.cursor.partition;
      await this.problems.attempt(partitionName({ topic, partition }), async () => {
        const result = (await response).responses
          .find(({ name }) => name === topic)
          ?.partitionResponses.find(({ index }) => index === partition);
        demandSuccess([result ?? { errorCode: -1, errorMessage: "Kafka left the partition out" }]);
        sent.push(parcel);
      });
    }
    return sent;
  }
}
