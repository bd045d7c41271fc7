// The produce load: the requested records through the requested producers, in chunks, with a bound
// on records in flight so that latencies are meaningful. Can rest and go on, for the disk's slices.

import { setTimeout as sleep } from "node:timers/promises";
import { ClusterClient } from "@millrace/client-core";
import { Producer, type ProducerRecord } from "@millrace/client-producer";
import type { ClientAccess } from "../../client-access.js";
import type { LatencyRecorder } from "./latency-recorder.js";
import { createJsonPayloads, createPayloads, NUMBER_BYTES, numberedPayload } from "./payloads.js";
import type { RateSamples } from "./rate-samples.js";

export interface LoadOptions extends ClientAccess {
  readonly bootstrap: string;
  readonly topic: string;
  readonly recordBytes: number;
  readonly producers: number;
  /** Records a second, of all producers together. Default: as many as the broker takes. */
  readonly rate?: number | undefined;
  readonly acks: 0 | 1 | "all";
  readonly batchBytes: number;
  readonly lingerMs: number;
  readonly compression: "none" | "gzip" | "snappy" | "lz4" | "zstd";
  /** Bytes of records without an acknowledgement, per producer. */
  readonly windowBytes: number;
  readonly signal: AbortSignal;
  readonly acknowledgements: LatencyRecorder;
  readonly samples: RateSamples;
  /**
   * When given, one record of each chunk is numbered: its send time is entered here under its number.
   */
  readonly sendTimes?: number[] | undefined;
  readonly onProgress: (acknowledged: number) => void;
}

const CHUNK_RECORDS_MAX = 500;
const PAUSE_MS_MAX = 100;
const CHUNK_BYTES = 32 * 1024;

interface Sender {
  readonly client: ClusterClient;
  readonly producer: Producer;
  /** Chunks of records that take turns. */
  readonly chunks: readonly (readonly ProducerRecord[])[];
  nextChunk: number;
}

export class ProduceLoad {
  readonly #options: LoadOptions;
  readonly #senders: readonly Sender[];
  readonly #chunkRecords: number;
  #acknowledged = 0;

  constructor(options: LoadOptions) {
    this.#options = options;
    const { producers, rate = Number.POSITIVE_INFINITY, recordBytes } = options;
    const perMillisecond = Math.floor(rate / producers / 1_000);
    const fitting = Math.floor(CHUNK_BYTES / Math.max(1, recordBytes));
    this.#chunkRecords = Math.max(1, Math.min(CHUNK_RECORDS_MAX, fitting, perMillisecond));
    const chunks = this.#makeChunks();
    this.#senders = Array.from({ length: options.producers }, () => this.#openSender(chunks));
  }

  get acknowledged(): number {
    return this.#acknowledged;
  }

  /** Sends `records` and waits until all are acknowledged. @returns seconds it took */
  async run(records: number): Promise<number> {
    const { samples } = this.#options;
    const start = performance.now();
    samples.add(0, start);
    const share = Math.floor(records / this.#senders.length);
    const extra = records - share * this.#senders.length;
    await Promise.all(
      this.#senders.map((sender, index) =>
        this.#runSender(sender, share + (index < extra ? 1 : 0)),
      ),
    );
    const end = performance.now();
    samples.pause();
    return (end - start) / 1000;
  }

  async close(): Promise<void> {
    for (const sender of this.#senders) {
      await sender.producer.close();
      await sender.client.close();
    }
  }

  #makeChunks(): ProducerRecord[][] {
    const { batchBytes, compression, recordBytes, topic } = this.#options;
    const payloads =
      compression === "none"
        ? createPayloads(recordBytes)
        : createJsonPayloads(recordBytes, batchBytes);
    const records = payloads.map((value) => ({ topic, value }));
    const count = Math.max(1, Math.floor(records.length / this.#chunkRecords));
    return Array.from({ length: count }, (_, chunk) =>
      Array.from(
        { length: this.#chunkRecords },
        (_, index) => records[(chunk * this.#chunkRecords + index) % records.length],
      ).filter((record) => record !== undefined),
    );
  }

  #openSender(chunks: Sender["chunks"]): Sender {
    const { auth, runtime, bootstrap, acks, batchBytes, lingerMs, compression } = this.#options;
    const client = new ClusterClient({ auth, runtime, bootstrap, clientId: "millrace-bench" });
    const maxRequestBytes = Math.max(1024 * 1024, batchBytes);
    const producer = new Producer({
      client,
      acks,
      batchBytes,
      maxRequestBytes,
      lingerMs,
      compression,
    });
    return { client, producer, chunks, nextChunk: 0 };
  }

  async #runSender(sender: Sender, records: number): Promise<void> {
    const { producers, rate, recordBytes, windowBytes, signal } = this.#options;
    const inFlight = new Set<Promise<void>>();
    const chunkBytes = Math.max(1, this.#chunkRecords * recordBytes);
    const inFlightMax = Math.max(1, Math.floor(windowBytes / chunkBytes));
    const startMs = performance.now();
    const failed = new AbortController();
    const stopped = AbortSignal.any([signal, failed.signal]);
    for (let left = records; left > 0;) {
      const length = Math.min(left, this.#chunkRecords);
      left -= length;
      const dueMs =
        rate === undefined
          ? performance.now()
          : startMs + (1_000 * (records - left) * producers) / rate;
      while (performance.now() < dueMs && !stopped.aborted) {
        await sleep(Math.min(PAUSE_MS_MAX, dueMs - performance.now()));
      }
      stopped.throwIfAborted();
      const sending = this.#send(
        sender.producer,
        this.#nextChunk(sender, length, dueMs),
        dueMs,
      ).finally(() => inFlight.delete(sending));
      sending.catch((error: unknown) => failed.abort(error));
      inFlight.add(sending);
      if (inFlight.size >= inFlightMax) {
        await Promise.race(inFlight);
      }
    }
    await Promise.all(inFlight);
  }

  #nextChunk(sender: Sender, length: number, dueMs: number): readonly ProducerRecord[] {
    const chunk = sender.chunks[sender.nextChunk] ?? [];
    sender.nextChunk = (sender.nextChunk + 1) % sender.chunks.length;
    const cut = length === chunk.length ? chunk : chunk.slice(0, length);
    const { sendTimes, recordBytes, topic } = this.#options;
    if (sendTimes === undefined || recordBytes < NUMBER_BYTES) {
      return cut;
    }
    const numbered = { topic, value: numberedPayload(recordBytes, sendTimes.length) };
    sendTimes.push(dueMs);
    return [numbered, ...cut.slice(1)];
  }

  /** A latency counts from the time at which its chunk was due, so a stall shows in all that it holds up. */
  async #send(producer: Producer, chunk: readonly ProducerRecord[], dueMs: number): Promise<void> {
    const { acknowledgements, samples, onProgress, acks } = this.#options;
    await producer.send(chunk);
    const end = performance.now();
    if (acks !== 0) {
      acknowledgements.record(end - dueMs, chunk.length);
    }
    samples.add(chunk.length, end);
    this.#acknowledged += chunk.length;
    onProgress(this.#acknowledged);
  }
}
