// The results of one definition of a queue: their topic, their type, and how they are written and read.

import { underSignal } from "@millrace/client-core";
import { MillraceError, reasonOf, resultsTopicOf } from "@millrace/protocol";
import { settlesWithin } from "@millrace/runtime";
import type { Serde } from "../typed/serde.js";
import type { QueueDefinition } from "./queue-definition.js";
import type { QueueParts } from "./queue-parts.js";
import { type Definition, ensureQueue } from "./queue-setup.js";
import { resultSerde } from "./result-serde.js";
import type { WaitOptions } from "./result-waits.js";
import { ResultWriter } from "./result-writer.js";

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

  writer(): ResultWriter<In> {
    return new ResultWriter(this.#parts, {
      queue: this.#definition.name,
      topic: this.#topic,
      serde: this.#serde,
      createTopic: async () => void (await ensureQueue(this.#parts, this.#definition, "results")),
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
}
