// The producer's script: one topic, whose produce requests the test answers.

import type { RequestOptions, TopicMetadata } from "@millrace/client-core";
import { ModelClock } from "@millrace/models/coordinator";
import {
  type BatchHeader,
  batchHeaders,
  errorCode,
  MillraceError,
  type RecordBatch,
  type RequestOf,
  type ResponseOf,
  readBatch,
  type WireErrorName,
} from "@millrace/protocol";
import {
  type Answered,
  type Asked,
  compute,
  ScriptedCluster,
  scriptedRuntime,
  TOPIC_ID,
  topicT,
} from "../../../client-core/src/test-support/scripted-cluster.js";
import { Producer } from "../producer.js";
import type { ProducerOptions } from "../producer-config.js";

/** Lets everything run that waits for nothing but promises. */
export async function settle(): Promise<void> {
  for (let turn = 0; turn < 50; turn++) {
    await Promise.resolve();
  }
}

type Produce = RequestOf<"produce">;
interface Held {
  readonly batches: readonly { header: BatchHeader; values: string[]; partition: number }[];
  answer(): void;
  answerError(code: WireErrorName): void;
  fail(code: "NETWORK_EXCEPTION" | "CONNECTION_FAILED"): void;
}

export class ProducerScript extends ScriptedCluster {
  readonly clock: ModelClock;
  readonly held: Held[] = [];
  readonly logs = new Map<number, string[]>();
  isHolding = false;
  /** Metadata never comes. */
  isSilent = false;
  /** Requests wait for a connection. */
  isAway = false;
  partitionCount = 1;
  maxMessageBytes = 1_000_000;
  topicError: MillraceError | undefined;
  #isTopicKnown = false;

  constructor(clock = new ModelClock(1_000)) {
    // Deferred work runs among the promises, so that `settle` covers it.
    clock.defer = (callback) => void Promise.resolve().then(callback);
    super(scriptedRuntime(clock));
    this.clock = clock;
  }

  /** Moves the clock, and lets everything run that is due. */
  async advance(ms: number): Promise<void> {
    this.clock.pause(ms);
    this.clock.turn();
    await settle();
  }

  get log(): string[] {
    return this.logs.get(0) ?? [];
  }

  protected describe(name: string): TopicMetadata | undefined {
    const { maxMessageBytes, partitionCount: length } = this;
    const leaders = Array.from({ length }, () => ({ leaderId: 0, leaderEpoch: 0 }));
    return this.#isTopicKnown && name === "t" ? topicT(leaders, { maxMessageBytes }) : undefined;
  }

  protected override lookUp(name: string) {
    if (this.isSilent) {
      return new Promise<never>(() => {});
    }
    if (this.topicError !== undefined) {
      throw this.topicError;
    }
    this.#isTopicKnown ||= name === "t";
    return this.describe(name);
  }

  protected answer({ api, body }: Asked, options: RequestOptions): Answered | Promise<Answered> {
    if (api === "initProducerId") {
      return { body: { producerId: 7, producerEpoch: 0 } };
    }
    if (api === "endTxn") {
      return { body: { producerEpoch: 1 } };
    }
    if (this.isAway) {
      return new Promise((_, reject) => {
        options.onWaiting?.(() => {
          reject(new MillraceError("CONNECTION_FAILED"));
          return true;
        });
      });
    }
    return this.#produce(body, options.records ?? []);
  }

  #produce(body: Produce, records: readonly Uint8Array[]): Promise<Answered> {
    const batches = records.map((bytes, index) => {
      const [first] = batchHeaders(bytes);
      const batch = readBatch(bytes, 0, { compute, maxDecompressedBytes: 1 }) as RecordBatch;
      const values = [...batch].map(({ value }) => new TextDecoder().decode(value ?? undefined));
      const partition = body.partitions[index]?.partition;
      if (first === undefined || partition === undefined) {
        throw new Error("a batch without a header or a partition");
      }
      return { header: first.header, values, partition };
    });
    return new Promise((resolve, reject) => {
      const held: Held = {
        batches,
        answer: () => resolve(this.#answer(batches, () => 0)),
        answerError: (code) => resolve(this.#answer(batches, () => errorCode(code))),
        fail: (code) => reject(new MillraceError(code)),
      };
      if (this.isHolding) {
        this.held.push(held);
      } else {
        held.answer();
      }
    });
  }

  #answer(batches: Held["batches"], code: () => number): Answered {
    const partitions = batches.map(({ partition, values }) => {
      const log = this.logs.get(partition) ?? [];
      const baseOffset = code() === 0 ? log.length : -1;
      if (code() === 0) {
        this.logs.set(partition, [...log, ...values]);
      }
      return {
        topicId: TOPIC_ID,
        partition,
        errorCode: code(),
        baseOffset,
        logAppendTime: -1,
        logStartOffset: 0,
        replicas: 1,
        fsynced: true,
        errorMessage: null,
        currentLeader: null,
      };
    });
    const response: ResponseOf<"produce"> = { partitions };
    return { body: response };
  }
}

export function create(options: ProducerOptions = {}): {
  cluster: ProducerScript;
  producer: Producer;
} {
  const cluster = new ProducerScript();
  return { cluster, producer: new Producer({ client: cluster, ...options }) };
}

export const record = (value: string) => ({ topic: "t", value });

/** With metadata and producer id there, so that what follows is about sending alone. */
export async function createWarm(options: ProducerOptions = {}) {
  const created = create(options);
  await created.producer.send(record("warm"));
  created.cluster.isHolding = true;
  return created;
}
