// A cluster of one node in memory, scripted by the tests of this package.

import type { RequestOptions, TopicMetadata } from "@millrace/client-core";
import {
  batchHeaders,
  errorCode,
  MillraceError,
  patchBatchPosition,
  RecordBatchBuilder,
  type RequestOf,
  type WireErrorName,
} from "@millrace/protocol";
import {
  type AbortSignalLike,
  type ClientRuntime,
  crc32c,
  silentDiagnostics,
  silentLogger,
} from "@millrace/runtime";
import type { ClusterPort } from "../cluster-port.js";
import { Consumer } from "../consumer.js";
import type { ConsumerOptions } from "../consumer-config.js";
import { partitionKey } from "../partitions/partition-state.js";
import type { DeadLetterProducer } from "../processing/dead-letters.js";

export const TOPIC_ID = "00000000-0000-4000-8000-000000000001";
export const compute: ClientRuntime["compute"] = {
  crc32c,
  codecs: ["none"],
  compress: () => Promise.reject(new Error("not here")),
  decompress: () => Promise.reject(new Error("not here")),
  sha256: () => Promise.reject(new Error("not here")),
  hmacSha256: () => Promise.reject(new Error("not here")),
  pbkdf2Sha256: () => Promise.reject(new Error("not here")),
};

interface StoredBatch {
  readonly baseOffset: number;
  readonly lastOffset: number;
  bytes: Uint8Array;
}

/** One partition: batches of given values, and where the log starts. */
export class Partition {
  readonly batches: StoredBatch[] = [];
  startOffset = 0;
  get endOffset(): number {
    return (this.batches.at(-1)?.lastOffset ?? this.startOffset - 1) + 1;
  }
  /** Batches are written under it. */
  leaderEpoch = 0;
  append(values: readonly string[], options: { isControl?: boolean } = {}): StoredBatch {
    const builder = new RecordBatchBuilder();
    for (const value of values) {
      builder.append({ key: `k${value}`, value, timestamp: this.endOffset + builder.recordCount });
    }
    const bytes = builder.build({ compute, ...options });
    const baseOffset = this.endOffset;
    patchBatchPosition(bytes, 0, { baseOffset, leaderEpoch: this.leaderEpoch });
    const batch = { baseOffset, lastOffset: baseOffset + values.length - 1, bytes };
    this.batches.push(batch);
    return batch;
  }
  /** Another replica leads, which never had what comes from `offset` on. */
  truncateTo(offset: number): void {
    this.leaderEpoch++;
    while ((this.batches.at(-1)?.lastOffset ?? -1) >= offset) {
      this.batches.pop();
    }
  }
  /** The largest epoch up to `epoch` that has batches, and where they end. */
  endOfEpoch(epoch: number): { readonly epoch: number; readonly endOffset: number } {
    const last = this.batches.findLast(({ bytes }) => epochOf(bytes) <= epoch);
    return last === undefined
      ? { epoch: -1, endOffset: this.startOffset }
      : { epoch: epochOf(last.bytes), endOffset: last.lastOffset + 1 };
  }
}

const epochOf = (bytes: Uint8Array): number =>
  [...batchHeaders(bytes)][0]?.header.leaderEpoch ?? -1;

function partitionAt(partitions: readonly Partition[], index: number): Partition {
  const partition = partitions[index];
  if (partition === undefined) {
    throw new Error(`there is no partition ${index}`);
  }
  return partition;
}

type Fetch = RequestOf<"fetch">;

/** A cluster of one node with one topic, with incremental fetch sessions and long polls. */
export class ScriptedCluster implements ClusterPort {
  readonly runtime: ClientRuntime;
  partitions: Partition[] = [new Partition()];
  topicId = TOPIC_ID;
  isTopicGone = false;
  readonly fetches: Fetch[] = [];
  /** Answered (or thrown) instead of the next fetches, in this order. */
  readonly failures: (WireErrorName | MillraceError)[] = [];
  /** While set, nothing reaches the cluster: each request fails with it, or is never answered. */
  outage: MillraceError | "silence" | undefined;
  /** Leads all partitions that have a leader. */
  leaderId = 0;
  /** Nodes that are gone; the cluster goes on without them. */
  readonly goneNodes = new Set<number>();
  /** Partitions without a leader. */
  readonly leaderless = new Set<number>();
  /** By topic id and number. */
  #session = new Map<string, Fetch["partitions"][number]>();
  readonly #parked = new Set<() => void>();

  /** Without a runtime time stands still, and sleepers wake at once. */
  constructor(runtime?: ClientRuntime) {
    const timers = { cancel: () => {} };
    this.runtime = runtime ?? {
      clock: {
        nowMs: () => 0,
        monotonicMs: () => 0,
        setTimer: () => timers,
        sleep: () => Promise.resolve(),
        defer: (callback) => void Promise.resolve().then(callback),
      },
      random: { fill: (target) => target, float: () => 0, below: () => 0 },
      network: { dial: () => Promise.reject(new Error("no network")) },
      compute,
      logger: silentLogger,
      diagnostics: silentDiagnostics,
    };
  }

  readonly metadata: ClusterPort["metadata"] = {
    cachedTopic: () => this.#topic(),
    topic: async (name) => {
      if (this.isTopicGone || name !== "t") {
        throw new MillraceError("UNKNOWN_TOPIC_OR_PARTITION");
      }
      return this.#topic();
    },
    refresh: () => this.#reach(),
  };
  close = () => Promise.resolve();

  request: ClusterPort["request"] = (async (target, api, body, options) => {
    await this.#reach(options);
    if (typeof target === "object" && "nodeId" in target && this.goneNodes.has(target.nodeId)) {
      throw new MillraceError("CONNECTION_FAILED", `the cluster has no node ${target.nodeId}`);
    }
    if (api === "listOffsets") {
      return {
        body: this.#listOffsets(body as RequestOf<"listOffsets">),
        records: new Uint8Array(),
      };
    }
    return this.#fetch(body as Fetch, options?.signal);
  }) as ClusterPort["request"];

  async #reach({ timeoutMs = 30_000, signal }: RequestOptions = {}): Promise<void> {
    if (this.outage === "silence") {
      await new Promise((_, reject) => {
        const fail = (): void => reject(new MillraceError("REQUEST_TIMED_OUT"));
        this.runtime.clock.setTimer(timeoutMs, fail);
        signal?.addEventListener("abort", () => reject(new MillraceError("ABORTED")));
      });
    } else if (this.outage !== undefined) {
      throw this.outage;
    }
  }

  /** The topic is deleted and created again, with these partitions. */
  recreate(...partitions: Partition[]): void {
    const last = Number(this.topicId.at(-1)) + 1;
    this.topicId = `${this.topicId.slice(0, -1)}${last}`;
    this.partitions = partitions;
    this.wake();
  }

  /** A long poll waits for what comes next in this partition. */
  isPolled(partition: number): boolean {
    const key = partitionKey(this.topicId, partition);
    const { endOffset } = partitionAt(this.partitions, partition);
    return this.#parked.size > 0 && this.#session.get(key)?.fetchOffset === endOffset;
  }

  /** New records are there: parked fetches look again. */
  wake(): void {
    for (const wake of [...this.#parked]) {
      wake();
    }
  }

  #topic(): TopicMetadata {
    const partitions = this.partitions.map((_, partition) => ({
      partition,
      leaderId: this.leaderless.has(partition) ? -1 : this.leaderId,
      leaderEpoch: partitionAt(this.partitions, partition).leaderEpoch,
      replicas: [0],
      isr: [0],
    }));
    const { topicId } = this;
    return { name: "t", topicId, isInternal: false, maxMessageBytes: 1_000_000, partitions };
  }

  #listOffsets({ partitions }: RequestOf<"listOffsets">) {
    return {
      partitions: partitions.map(({ topicId, partition, timestamp }) => {
        const { startOffset, endOffset } = partitionAt(this.partitions, partition);
        let offset = timestamp === -1 ? endOffset : startOffset;
        if (timestamp >= 0) {
          offset = timestamp < endOffset ? Math.max(timestamp, startOffset) : -1;
        }
        return {
          topicId,
          partition,
          errorCode: 0,
          timestamp: -1,
          offset,
          leaderEpoch: 0,
          errorMessage: null,
        };
      }),
    };
  }

  async #fetch(body: Fetch, signal: AbortSignalLike | undefined): Promise<unknown> {
    this.fetches.push(body);
    const failure = this.failures.shift();
    if (failure instanceof MillraceError) {
      throw failure;
    }
    if (body.sessionEpoch === 0) {
      this.#session = new Map();
    }
    for (const entry of body.partitions) {
      this.#session.set(partitionKey(entry.topicId, entry.partition), entry);
    }
    for (const { topicId, partition } of body.forgotten) {
      this.#session.delete(partitionKey(topicId, partition));
    }
    let isTimeOver = body.maxWaitMs === 0;
    for (;;) {
      const entries = [...this.#session.values()].flatMap((entry) => this.#read(entry, failure));
      if (entries.length > 0 || isTimeOver) {
        const records = new Uint8Array(Buffer.concat(entries.map(({ bytes }) => bytes)));
        return { body: { sessionId: 5, partitions: entries.map(({ entry }) => entry) }, records };
      }
      await new Promise<void>((resolve, reject) => {
        const wake = (): void => {
          this.#parked.delete(wake);
          resolve();
        };
        this.#parked.add(wake);
        this.runtime.clock.setTimer(body.maxWaitMs, () => {
          isTimeOver = true;
          wake();
        });
        signal?.addEventListener("abort", () => reject(new MillraceError("ABORTED")));
      });
    }
  }

  #read(wanted: Fetch["partitions"][number], failure: WireErrorName | undefined) {
    const { topicId, partition, fetchOffset: offset, lastFetchedEpoch } = wanted;
    const log = partitionAt(this.partitions, partition);
    const { startOffset, endOffset, batches } = log;
    const common = log.endOfEpoch(lastFetchedEpoch);
    const isDiverged =
      lastFetchedEpoch >= 0 && (common.epoch < lastFetchedEpoch || common.endOffset < offset);
    const isOutside = !isDiverged && (offset < startOffset || offset > endOffset);
    const ownProblem = topicId === this.topicId ? undefined : "UNKNOWN_TOPIC_ID";
    const code = failure ?? ownProblem ?? (isOutside ? "OFFSET_OUT_OF_RANGE" : undefined);
    // One batch a response, so that there are many answers.
    const batch = batches.find(({ lastOffset }) => lastOffset >= offset);
    if (code === undefined && batch === undefined && !isDiverged) {
      return [];
    }
    const hasBytes = code === undefined && batch !== undefined && !isDiverged;
    const bytes = hasBytes ? batch.bytes : new Uint8Array();
    const entry = {
      topicId,
      partition,
      errorCode: code === undefined ? 0 : errorCode(code),
      highWatermark: endOffset,
      lastStableOffset: endOffset,
      logStartOffset: startOffset,
      recordsLength: bytes.length,
      leaderId: this.leaderId,
      leaderEpoch: log.leaderEpoch,
      divergingEpoch: isDiverged ? common.epoch : -1,
      divergingEndOffset: isDiverged ? common.endOffset : -1,
      damageEndOffset: -1,
      errorMessage: null,
    };
    return [{ entry, bytes }];
  }
}

export type Options = ConsumerOptions & { readonly outlet?: DeadLetterProducer };

export function create(
  options: Options = {},
  runtime?: ClientRuntime,
): {
  cluster: ScriptedCluster;
  consumer: Consumer;
  log: Partition;
} {
  const cluster = new ScriptedCluster(runtime);
  const consumer = new Consumer({
    client: cluster,
    ...(options.partitions === undefined ? { topics: "t" } : {}),
    from: "earliest",
    ...options,
  });
  return { cluster, consumer, log: partitionAt(cluster.partitions, 0) };
}

export async function read(consumer: Consumer, count: number): Promise<string[]> {
  const values: string[] = [];
  if (count > 0) {
    for await (const record of consumer) {
      values.push(record.text() ?? "");
      if (values.length === count) {
        break;
      }
    }
  }
  return values;
}
