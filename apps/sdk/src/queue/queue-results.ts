// The results of one definition of a queue: their topic, their type, and how they are written and read.

import { refusal, underSignal } from "@millrace/client-core";
import { MillraceError, reasonOf, resultsTopicOf } from "@millrace/protocol";
import { settlesWithin } from "@millrace/runtime";
import type { Serde } from "../typed/serde.js";
import { applyRetention } from "./defined-retention.js";
import type { QueueDefinition } from "./queue-definition.js";
import type { QueueParts } from "./queue-parts.js";
import { createTopic, hasCode, settingsOf } from "./queue-setup.js";
import { resultSerde } from "./result-serde.js";
import type { WaitOptions } from "./result-waits.js";
import { ResultWriter } from "./result-writer.js";

const RESULT_RETENTION_MS_DEFAULT = 86_400_000;
/** Retention deletes whole segments. A result outlasts `keepMs` by at most one of these periods. */
const SEGMENTS_PER_KEEP = 4;
const SEGMENT_MS = { min: 60_000, max: 86_400_000 };
const RIGHT_CHECK_MS = 10_000;

/** Compaction could delete a result, and a search needs the timestamps that workers give. */
const neededSettings = { "cleanup.policy": "delete", "message.timestamp.type": "CreateTime" };

type Definition = Pick<QueueDefinition, "keepMs" | "name">;

export class QueueResults<In, Out> {
  readonly #parts: QueueParts;
  readonly #definition: Definition;
  readonly #topic: string;
  readonly #serde: Serde<In, Out>;
  /** The queue's creation that is known to have succeeded. */
  #created: Promise<void> | undefined;

  constructor(
    parts: QueueParts,
    definition: Definition,
    result: NonNullable<QueueDefinition<unknown, unknown, In, Out>["result"]>,
  ) {
    this.#parts = parts;
    this.#definition = definition;
    this.#topic = resultsTopicOf(definition.name);
    this.#serde = resultSerde(result);
  }

  /** Creates the topic, or checks the one that exists. Only its retention can change, because it may have another purpose. */
  async prepare(): Promise<void> {
    const { keepMs: ms, name } = this.#definition;
    await this.#createTopic();
    const settings = await settingsOf(this.#parts.admin, this.#topic);
    for (const [key, needed] of Object.entries(neededSettings)) {
      const actual = settings.get(key) ?? needed;
      if (actual !== needed) {
        throw refusal(
          `result: queue ${name} stores its results in topic ${this.#topic}, which needs ${key}=${needed} and has ${actual}; if the topic has another purpose, give the queue another name`,
        );
      }
    }
    if (ms !== undefined) {
      await applyRetention(this.#parts, this.#topic, settings, { option: "keepMs", ms });
    }
  }

  /**
   * Refuses a worker that may not write results, before it does a job in vain. The request asks about
   * no delayed record. It is used here because it needs that right, and changes nothing.
   */
  async demandWriteRight(): Promise<void> {
    const { cluster } = this.#parts;
    const { topicId } = await cluster.metadata.topic(this.#topic);
    const request = { partition: 0, topicId, recordIds: [] };
    try {
      await cluster.request("any", "confirmScheduled", request, { timeoutMs: RIGHT_CHECK_MS });
    } catch (error) {
      if (hasCode(error, "TOPIC_AUTHORIZATION_FAILED")) {
        throw error;
      }
    }
  }

  writer(): ResultWriter<In> {
    return new ResultWriter(this.#parts, {
      queue: this.#definition.name,
      topic: this.#topic,
      serde: this.#serde,
      createTopic: () => this.#createTopic(),
    });
  }

  /** @param created resolves when the queue exists */
  async wait(jobId: string, options: WaitOptions, created: Promise<void>): Promise<Out> {
    const { resultWaits } = this.#parts;
    const ready = created === this.#created ? options : await this.#afterCreation(created, options);
    return this.decode(jobId, await resultWaits.wait(jobId, ready));
  }

  /** @throws MillraceError `INVALID_RECORD` */
  decode(jobId: string, value: Uint8Array | null): Out {
    try {
      return this.#serde.deserialize(value);
    } catch (cause) {
      const { name: queue } = this.#definition;
      const message = `the stored result of job ${JSON.stringify(jobId)} does not fit the result of queue ${queue}: ${reasonOf(cause)}`;
      throw new MillraceError("INVALID_RECORD", message, {
        cause,
        fatal: false,
        details: { queue, jobId },
      });
    }
  }

  /** Waits for the queue's creation within the caller's limits, and returns what is left of them. */
  async #afterCreation(created: Promise<void>, options: WaitOptions): Promise<WaitOptions> {
    const { clock } = this.#parts.cluster.runtime;
    const { signal, timeoutMs } = options;
    const startMs = clock.monotonicMs();
    const creation = underSignal(created, signal);
    if (timeoutMs !== undefined && !(await settlesWithin(creation, clock, timeoutMs))) {
      const message = `no broker has responded within timeoutMs: ${timeoutMs} ms`;
      throw new MillraceError("REQUEST_TIMED_OUT", message);
    }
    await creation;
    this.#created = created;
    const spentMs = Math.floor(clock.monotonicMs() - startMs);
    return { signal, timeoutMs: timeoutMs && Math.max(1, timeoutMs - spentMs) };
  }

  #createTopic(): Promise<void> {
    const { keepMs = RESULT_RETENTION_MS_DEFAULT } = this.#definition;
    const { max, min } = SEGMENT_MS;
    const segmentMs = keepMs < 0 ? max : Math.ceil(keepMs / SEGMENTS_PER_KEEP);
    const config = {
      ...neededSettings,
      "retention.ms": keepMs,
      "retention.bytes": -1,
      "segment.ms": Math.min(max, Math.max(min, segmentMs)),
    };
    return createTopic(this.#parts, this.#topic, {
      queue: this.#definition.name,
      partitions: 1,
      config,
    });
  }
}
