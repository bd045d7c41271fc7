// Asks the delay log's leaders which record has a record id, after the id's envelope is stored. The
// ids that arrive during one request share the next.

import {
  LISTED_SCHEDULED_MAX,
  MillraceError,
  type ResponseOf,
  SCHEDULED_TOPIC,
  type TopicId,
} from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { ClusterPort } from "../cluster-port.js";

interface Options {
  readonly client: ClusterPort;
  readonly timeoutMs: number;
  readonly isIdleTimeout?: boolean | undefined;
  readonly signal?: AbortSignalLike | undefined;
}

export type Holder = ResponseOf<"confirmScheduled">["holders"][number];

interface Confirmation {
  readonly holder: Holder;
  /** The broker could not check one of the request's ids. */
  readonly isUnchecked: boolean;
}

interface TargetPartition {
  /** The partition of the delay log. */
  readonly partition: number;
  readonly topicId: TopicId;
}

interface PendingConfirmation {
  readonly recordId: string;
  /** The envelope's offset; -1 if it is unknown. */
  readonly offset: number;
  resolve(confirmation: Confirmation): void;
  reject(error: unknown): void;
}

export class Confirmations {
  readonly #options: Options;
  readonly #queues = new Map<string, PendingConfirmation[]>();

  constructor(options: Options) {
    this.#options = options;
  }

  confirm(
    targetPartition: TargetPartition,
    recordId: string,
    offset: number,
  ): Promise<Confirmation> {
    return new Promise((resolve, reject) => {
      const name = `${targetPartition.partition} ${targetPartition.topicId}`;
      const queue = this.#queues.get(name) ?? [];
      queue.push({ recordId, offset, resolve, reject });
      if (!this.#queues.has(name)) {
        this.#queues.set(name, queue);
        void this.#drain(name, targetPartition, queue);
      }
    });
  }

  async #drain(
    name: string,
    targetPartition: TargetPartition,
    queue: PendingConfirmation[],
  ): Promise<void> {
    const { client, isIdleTimeout, signal, timeoutMs } = this.#options;
    const retryOptions = {
      signal,
      timeoutMs,
      isIdleTimeout,
      operation: "confirming the ids of delayed records",
    };
    while (queue.length > 0) {
      const questions = queue.splice(0, LISTED_SCHEDULED_MAX);
      try {
        const { holders, isUnchecked = false } = await client.retry(
          () => this.#ask(targetPartition, questions),
          retryOptions,
        );
        for (const [index, { resolve }] of questions.entries()) {
          resolve({ holder: holders[index] ?? null, isUnchecked });
        }
      } catch (error) {
        for (const { reject } of [...questions, ...queue.splice(0)]) {
          reject(error);
        }
      }
    }
    this.#queues.delete(name);
  }

  async #ask(
    targetPartition: TargetPartition,
    questions: readonly PendingConfirmation[],
  ): Promise<ResponseOf<"confirmScheduled">> {
    const { client, signal } = this.#options;
    const { partitions } = await client.metadata.topic(SCHEDULED_TOPIC, { signal });
    const nodeId = partitions[targetPartition.partition]?.leaderId ?? -1;
    if (nodeId < 0) {
      throw new MillraceError("LEADER_NOT_AVAILABLE");
    }
    const request = {
      ...targetPartition,
      recordIds: questions.map(({ recordId }) => recordId),
      offsets: questions.map(({ offset }) => offset),
    };
    const { body } = await client.request({ nodeId }, "confirmScheduled", request, { signal });
    return body;
  }
}
