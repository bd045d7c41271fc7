// Writes the records of letters to one topic.

import { textBytes } from "@millrace/client-core";
import { partitionsAddedAtMs, type TopicImage } from "@millrace/controller";
import {
  isMillraceError,
  murmur2,
  type Offset,
  type OffsetRange,
  partitionForKey,
  RecordBatchBuilder,
  type ReplayHeader,
  type RequestOf,
} from "@millrace/protocol";
import { inParallel } from "../../../partitions/in-parallel.js";
import type { Call } from "../../../requests/operation.js";
import { askNode, leaderOf } from "../answers/peers/peer-requests.js";
import type { QueueBroker } from "../services.js";
import { hasKeyIndex } from "./audience.js";
import type { EarlierAttempt } from "./earlier-attempt.js";
import type { LetterTopic, StoredLetter } from "./letter-topic.js";

/** A producer notices added partitions within this time. */
const METADATA_AGE_MS = 300_000;
const BATCH_BYTES_MAX = 768 * 1024;
/** The usual size of a replay's headers. */
const HEADER_BYTES = 256;

export interface Replay {
  readonly letter: StoredLetter;
  readonly headers: readonly ReplayHeader[];
  /** For a job: it is sent only if its id has no record behind these ends of the partitions. */
  readonly guard: { readonly jobId: string; readonly ends: readonly Offset[] } | undefined;
  /** `"overtaken"`: its guard has failed. Undefined until the record has a fate. */
  result?: "sent" | "overtaken" | Error;
}

/** A batch of replays in the log. */
interface Written extends OffsetRange {
  readonly jobIds: ReadonlySet<string>;
}

/** The error concerns one record, so the other letters may still succeed. */
const isOfOneRecord = (error: unknown): error is Error =>
  isMillraceError(error) && /TOO_LARGE$|^INVALID_RECORD$/.test(error.code);

const bytesOf = (replays: readonly Replay[]): number =>
  replays.reduce(
    (sum, { letter: { key, value } }) => sum + (key?.length ?? 0) + (value?.length ?? 0),
    0,
  );

function markOvertaken(replays: readonly Replay[], taken: readonly string[]): void {
  const jobIds = new Set(taken);
  for (const replay of replays.filter(({ guard }) => guard && jobIds.has(guard.jobId))) {
    replay.result = "overtaken";
  }
}

export class ReplaySender {
  readonly #broker: QueueBroker;
  readonly #topic: TopicImage;
  readonly #call: Call;
  readonly #earlier: EarlierAttempt | undefined;
  /** By partition, the batches that this request has written. */
  readonly #written = new Map<number, readonly Written[]>();

  constructor(
    { broker, call }: LetterTopic,
    topic: TopicImage,
    earlier: EarlierAttempt | undefined,
  ) {
    this.#broker = broker;
    this.#call = call;
    this.#topic = topic;
    this.#earlier = earlier;
  }

  /** Sets each replay's `result`. @throws MillraceError the first error that concerns more than one record */
  async send(replays: readonly Replay[]): Promise<void> {
    await this.#checkOtherPartitions(replays);
    const sendTo = async ([partition, own]: [number, Replay[]]): Promise<void> => {
      // The history of its id shows whether a job was sent.
      for (const replay of own.filter((it) => !it.guard && this.#earlier?.hasSent(partition, it))) {
        replay.result = "sent";
      }
      await this.#sendAll(
        partition,
        own.filter(({ result }) => result === undefined),
      );
    };
    const byPartition = Map.groupBy(replays, ({ letter }) => this.#partitionOf(letter));
    for (const outcome of await Promise.allSettled(Array.from(byPartition, sendTo))) {
      if (outcome.status === "rejected") {
        throw outcome.reason;
      }
    }
  }

  /** An id can get a job under another key. Only its own partition is checked in one step with the append. */
  async #checkOtherPartitions(replays: readonly Replay[]): Promise<void> {
    const { partitions, topicId } = this.#topic;
    const shared = partitions.length > 1 ? replays.filter(({ letter }) => letter.hasOwnId) : [];
    const byPartition = [...Map.groupBy(shared, ({ letter }) => this.#partitionOf(letter))];
    const check = async ({ partition }: { readonly partition: number }): Promise<void> => {
      const others = byPartition.flatMap(([own, some]) => (own === partition ? [] : some));
      const guards = this.#guardsOf(partition, others);
      if (guards.length > 0) {
        const leader = leaderOf(this.#broker, this.#topic, partition);
        const request = { topicId, partition, guards };
        markOvertaken(
          others,
          (await askNode(this.#broker, leader, "appendReplays", request)).taken,
        );
      }
    };
    await inParallel(partitions, check);
  }

  /** The guards leave out the records of this request: those of the same id, and those that follow the judgement directly. */
  #guardsOf(partition: number, replays: readonly Replay[]): RequestOf<"appendReplays">["guards"] {
    const written = this.#written.get(partition) ?? [];
    return replays.flatMap(({ guard }) => {
      if (guard === undefined) {
        return [];
      }
      const { ends, jobId } = guard;
      const skip = (from: Offset, run: Written): Offset =>
        run.from === from || run.jobIds.has(jobId) ? run.to : from;
      return { jobId, from: written.reduce(skip, ends[partition] ?? 0) };
    });
  }

  /** A replay goes to the member that has the other records of its key. */
  #partitionOf(letter: StoredLetter): number {
    const { name, partitions, topicId } = this.#topic;
    if (partitions.length === 1) {
      return 0;
    }
    const { carriedId, key, origin } = letter;
    const own = origin?.topic === name ? partitions[origin.partition]?.partition : undefined;
    if (key === null) {
      return own ?? (murmur2(textBytes(carriedId ?? letter.name)) & 0x7fffffff) % partitions.length;
    }
    const addedAtMs = partitionsAddedAtMs(this.#broker.controller.image, topicId);
    const isCountSame =
      addedAtMs === undefined || (origin?.timestamp ?? 0) > addedAtMs + METADATA_AGE_MS;
    // The earlier count is not stored, so each smaller one may have placed the key there.
    const hasMoved = (from: number): boolean =>
      !isCountSame &&
      partitions.some((_, count) => count > from && partitionForKey(key, count) === from);
    return own === undefined || hasMoved(own) || hasKeyIndex(this.#broker, this.#topic)
      ? partitionForKey(key, partitions.length)
      : own;
  }

  /** Halves a list until it fits into a batch, or until the record that the topic refuses is alone. */
  async #sendAll(partition: number, replays: readonly Replay[]): Promise<void> {
    const [first] = replays;
    if (first === undefined) {
      return;
    }
    const maxBytes = Math.min(
      this.#broker.partitions.maxBatchBytes(this.#topic.name),
      BATCH_BYTES_MAX,
    );
    if (replays.length === 1 || bytesOf(replays) < maxBytes) {
      try {
        await this.#append(partition, replays);
        return;
      } catch (error) {
        if (!isOfOneRecord(error)) {
          throw error;
        }
        if (replays.length === 1) {
          first.result = error;
          return;
        }
      }
    }
    const half = replays.length >> 1;
    for (const some of [replays.slice(0, half), replays.slice(half)]) {
      await this.#sendAll(
        partition,
        some.filter(({ result }) => result === undefined),
      );
    }
  }

  async #append(partition: number, replays: readonly Replay[]): Promise<void> {
    const broker = this.#broker;
    const guards = this.#guardsOf(partition, replays);
    const request = { topicId: this.#topic.topicId, partition, guards };
    const batch = await this.#batchOf(replays);
    const { end, taken } = await askNode(
      broker,
      leaderOf(broker, this.#topic, partition),
      "appendReplays",
      request,
      batch,
    );
    markOvertaken(replays, taken);
    if (taken.length === 0) {
      this.#call.writtenBytes = (this.#call.writtenBytes ?? 0) + batch.length;
      for (const replay of replays) {
        replay.result = "sent";
      }
      const from = end - replays.length;
      this.#written.set(partition, [
        ...(this.#written.get(partition) ?? []),
        { from, to: end, jobIds: new Set(guards.map(({ jobId }) => jobId)) },
      ]);
    }
    await this.#sendAll(
      partition,
      replays.filter(({ result }) => result === undefined),
    );
  }

  /** A replay has a new time, or the retention of a quiet topic would take it at once. */
  #batchOf(replays: readonly Replay[]): Promise<Uint8Array> {
    const { partitions, runtime } = this.#broker;
    const timestamp = Math.floor(runtime.clock.nowMs());
    const builder = new RecordBatchBuilder({
      initialBytes: bytesOf(replays) + HEADER_BYTES * replays.length,
    });
    for (const { headers, letter } of replays) {
      builder.append({ key: letter.key, value: letter.value, headers, timestamp });
    }
    const fits = builder.sizeBytes <= partitions.maxBatchBytes(this.#topic.name);
    return builder.buildCompressed({ compute: runtime.compute, codec: fits ? "none" : "zstd" });
  }
}
