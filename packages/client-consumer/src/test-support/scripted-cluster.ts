// The consumer's script: one topic in memory, with fetch sessions and long polls.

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
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import {
  type Answered,
  type Asked,
  compute,
  ScriptedCluster,
  TOPIC_ID,
  topicT,
} from "../../../client-core/src/test-support/scripted-cluster.js";
import { Consumer } from "../consumer.js";
import type { ConsumerOptions } from "../consumer-config.js";
import { partitionKey } from "../partitions/partition-state.js";
import type { DeadLetterProducer } from "../processing/dead-letters.js";

export { compute, TOPIC_ID };

interface StoredBatch {
  readonly baseOffset: number;
  readonly lastOffset: number;
  bytes: Uint8Array;
}

interface AppendOptions {
  readonly isControl?: boolean;
  readonly headers?: readonly { readonly key: string; readonly value: string }[];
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
  append(values: readonly string[], { headers = [], ...options }: AppendOptions = {}): StoredBatch {
    const builder = new RecordBatchBuilder();
    for (const value of values) {
      const timestamp = this.endOffset + builder.recordCount;
      builder.append({ key: `k${value}`, value, headers, timestamp });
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
export class ConsumerScript extends ScriptedCluster {
  partitions: Partition[] = [new Partition()];
  topicId = TOPIC_ID;
  isTopicGone = false;
  readonly fetches: Fetch[] = [];
  /** Answered (or thrown) instead of the next fetches, in this order. */
  readonly failures: (WireErrorName | MillraceError)[] = [];
  /** Leads all partitions that have a leader. */
  leaderId = 0;
  /** Nodes that are gone; the cluster goes on without them. */
  readonly goneNodes = new Set<number>();
  /** Partitions without a leader. */
  readonly leaderless = new Set<number>();
  /** By topic id and number. */
  #session = new Map<string, Fetch["partitions"][number]>();
  readonly #parked = new Set<() => void>();

  protected describe(): TopicMetadata {
    const leaders = this.partitions.map(({ leaderEpoch }, partition) => ({
      leaderId: this.leaderless.has(partition) ? -1 : this.leaderId,
      leaderEpoch,
    }));
    return topicT(leaders, { topicId: this.topicId });
  }

  protected override lookUp(name: string): TopicMetadata | undefined {
    return this.isTopicGone || name !== "t" ? undefined : this.describe();
  }

  protected answer({ api, body, target }: Asked, { signal }: RequestOptions) {
    const { nodeId = -1 } = target as { readonly nodeId?: number };
    if (this.goneNodes.has(nodeId)) {
      throw new MillraceError("CONNECTION_FAILED", `the cluster has no node ${nodeId}`);
    }
    return api === "listOffsets" ? { body: this.#listOffsets(body) } : this.#fetch(body, signal);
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

  async #fetch(body: Fetch, signal: AbortSignalLike | undefined): Promise<Answered> {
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
  cluster: ConsumerScript;
  consumer: Consumer;
  log: Partition;
} {
  const cluster = new ConsumerScript(runtime);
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
