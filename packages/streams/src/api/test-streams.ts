// Runs an application's real operators as one task, without a broker and in virtual time.

import { type Duration, duration, integerFrom, isBytes, readArgument } from "@millrace/client-core";
import { type TakenRecord, takeRecord } from "@millrace/client-producer";
import {
  MillraceError,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
  RecordWalker,
  readBatchHeader,
} from "@millrace/protocol";
import { crc32c, type Random, silentLogger } from "@millrace/runtime";
import {
  ConsumerRecord,
  type ProducerRecord,
  type Serde,
  type Topic,
  type TopicKey,
} from "millrace";
import { resolveTopic } from "millrace/internal";
import { defaultKey, defaultValue } from "../operators/topics.js";
import { memoryStore } from "../state/memory-store.js";
import { Placement } from "../task/placement.js";
import { type Counters, Task } from "../task/task.js";
import { Warnings } from "../task/warnings.js";
import type { Graph, StreamRecord, Untyped } from "../topology/graph.js";
import { layoutOf } from "../topology/layout.js";
import { topicSerde } from "../topology/topic-serde.js";
import type { SourceTypes } from "./streams.js";
import { Streams } from "./streams.js";

/** A record for `StreamsTester.write`. Bytes skip the topic's serdes, so they can be invalid. */
export interface TestRecord extends Pick<ProducerRecord, "headers"> {
  readonly key?: unknown;
  readonly value: unknown;
  /** Default: the virtual clock, which starts at 0. */
  readonly timestamp?: number | undefined;
}

/** Makes a large burst of timers span several commits, as it does in a real run. */
const BUDGET_BYTES = 2 ** 20;
/** Gives each backoff its full length. */
const noJitter: Random = { fill: (bytes) => bytes, float: () => 1, below: (bound) => bound - 1 };

/** Drives an application in a test. An operator's final error is thrown by the call that caused it. */
export class StreamsTester {
  readonly #graph: Graph;
  readonly #counters: Counters;
  readonly #idleMs: number;
  readonly #task: Task;
  readonly #budget = { bytes: BUDGET_BYTES };
  readonly #offsets = new Map<string, number>();
  readonly #unread = new Map<string, ConsumerRecord[]>();
  /** Undefined if the application has a `process`, which can send to any topic. */
  readonly #outputs: readonly string[] | undefined;
  #nowMs = 0;

  /** @internal */
  constructor(app: Streams) {
    const { config, graph } = Streams.partsOf(app);
    const { partitions, writers } = layoutOf(
      graph,
      new Map(graph.inputs.map(({ topic }) => [topic, 1])),
    );
    const now = (): number => this.#nowMs;
    this.#graph = graph;
    this.#outputs = graph.nodes.some(({ store }) => store?.kind === "process")
      ? undefined
      : [...graph.sinks.keys(), ...(config.deadLetter === undefined ? [] : [config.deadLetter])];
    this.#counters = { processed: 0, late: 0, deadLetters: 0 };
    this.#idleMs = config.idleMs;
    const warnings = new Warnings(config.name, silentLogger);
    this.#task = new Task({
      mustYield: () => false,
      inContext: (work) => work(),
      warnings,
      placement: new Placement(graph),
      config,
      graph,
      counters: this.#counters,
      layout: { partitions, writers, tasks: 1 },
      partition: 0,
      store: memoryStore().open({ application: config.name, changelogId: "", partition: 0 }),
      budget: this.#budget,
      runtime: { clock: { nowMs: now, monotonicMs: now }, logger: silentLogger, random: noJitter },
    });
  }

  /** The counts that `health()` reports in a real run. */
  get counters(): Readonly<Counters> {
    return { ...this.#counters };
  }

  /**
   * Writes a record to an input topic and processes it.
   * @throws MillraceError `INVALID_ARGUMENT` for a topic that the application does not read
   */
  write(
    target: string | { readonly name: string },
    { key = null, value, ...rest }: TestRecord,
  ): void {
    const topic = resolveTopic(target, {}).name;
    const input = this.#graph.inputs.find((each) => each.topic === topic);
    if (input === undefined) {
      const topics = this.#graph.inputs
        .flatMap((each) => (each.role === "keyBy" ? [] : each.topic))
        .join(", ");
      throw new MillraceError("INVALID_ARGUMENT", `the application reads ${topics}, not ${topic}`);
    }
    const serialize = (serde: Serde<unknown>, data: unknown) =>
      data === null || isBytes(data) ? data : serde.serialize(data);
    const content = { key: serialize(input.key, key), value: serialize(input.value, value) };
    this.#deliver(takeRecord({ ...rest, ...content, topic }, this.#nowMs));
    this.#run();
  }

  /** Advances the wall clock: retries happen, and after `idleMs` the event time follows. */
  advance(ms: Duration): void {
    const untilMs =
      this.#nowMs + readArgument(ms, "ms", duration(integerFrom(0, Number.MAX_SAFE_INTEGER)));
    do {
      this.#nowMs = Math.min(untilMs, this.#task.retryAtMs ?? untilMs);
      for (const input of this.#task.inputs) {
        if (input.isQuiet(this.#nowMs, this.#idleMs)) {
          this.#task.followClock(input);
        }
      }
      this.#run();
    } while (this.#nowMs < untilMs);
  }

  /** Returns the new records of a typed topic, decoded with its codecs. */
  read<KeyIn, KeyOut, ValueIn, Value>(
    topic: Topic<KeyIn, KeyOut, ValueIn, Value>,
  ): StreamRecord<TopicKey<KeyIn, KeyOut, KeyOut, string | null>, Value>[];
  /**
   * Returns the records that the application has written to a topic since the last `read`. They are
   * decoded with the serdes of `to`, or else as a text key and a JSON value, unless `types` is given.
   * @throws MillraceError `INVALID_ARGUMENT` for a topic that the application cannot write
   */
  read<Value = unknown, Key = string | null>(
    topic: string,
    types?: SourceTypes<Key, Value>,
  ): StreamRecord<Key, Value>[];
  read(
    source: string | { readonly name: string },
    given: SourceTypes<unknown, unknown> = {},
  ): StreamRecord<unknown, unknown>[] {
    const { codecs: types = given, name: topic } = resolveTopic(source, given);
    if (this.#outputs?.includes(topic) === false) {
      const topics = this.#outputs.join(", ") || "no topic";
      throw new MillraceError("INVALID_ARGUMENT", `the application writes ${topics}, not ${topic}`);
    }
    const sink = this.#graph.sinks.get(topic) ?? { key: defaultKey, value: defaultValue };
    const key = topicSerde<Untyped, unknown>(types.key ?? sink.key, "key");
    const value = topicSerde<Untyped, unknown>(types.value ?? sink.value, "value");
    const records = (this.#unread.get(topic) ?? []).map((record) => ({
      key: key.deserialize(record.key),
      value: value.deserialize(record.value),
      timestamp: record.timestamp,
      headers: record.headers,
    }));
    this.#unread.delete(topic);
    return records;
  }

  /** Processes and commits until the task has nothing left to do. */
  #run(): void {
    for (;;) {
      try {
        this.#task.process();
      } finally {
        this.#commit();
      }
      const isSpent = this.#budget.bytes <= 0;
      const hasRecords = this.#task.inputs.some((input) => input.peek() !== undefined);
      this.#budget.bytes = BUDGET_BYTES;
      if (!isSpent && (!hasRecords || (this.#task.retryAtMs ?? 0) > this.#nowMs)) {
        return;
      }
    }
  }

  #commit(): void {
    const work = this.#task.seal();
    if (work === undefined) {
      return;
    }
    this.#task.committed(work, { offset: 0, atMs: this.#nowMs });
    for (const record of work.records) {
      const delivered = this.#deliver(record);
      if (!this.#graph.nodes.some(({ repartitionsTo }) => repartitionsTo === record.topic)) {
        const unread = this.#unread.get(record.topic) ?? [];
        unread.push(delivered);
        this.#unread.set(record.topic, unread);
      }
    }
  }

  /** Encodes a record as a producer does, and queues it if the application reads its topic. */
  #deliver(record: TakenRecord): ConsumerRecord {
    const { topic } = record;
    const offset = this.#offsets.get(topic) ?? 0;
    this.#offsets.set(topic, offset + 1);
    const builder = new RecordBatchBuilder({
      initialBytes: RecordBatchBuilder.estimateBytes(record),
    });
    builder.append(record);
    const bytes = builder.build({ compute: { crc32c } });
    const header = { ...readBatchHeader(bytes), baseOffset: offset, lastOffset: offset };
    const walker = new RecordWalker(header, bytes.subarray(RECORD_BATCH_HEADER_BYTES));
    walker.next();
    const delivered = new ConsumerRecord({ topic, partition: 0 }, walker);
    const input = this.#task.inputs.find(({ definition }) => definition.topic === topic);
    input?.add([delivered], this.#nowMs);
    return delivered;
  }
}

/** Returns a driver that runs an application's operators without a broker, in virtual time. */
export const testStreams = (app: Streams): StreamsTester => new StreamsTester(app);
