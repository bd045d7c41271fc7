// The ends of partitions. The questions of one turn of the event loop share a request to each leader.

import { type ClusterClient, errorFromItem } from "@millrace/client-core";
import { LATEST_TIMESTAMP, MillraceError, type TopicPartition } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";

/** `"uncommitted"` includes the records that an open transaction hides from a task. */
export type Isolation = "committed" | "uncommitted";

interface Question {
  /** The partitions by `TOPIC_ID-PARTITION`. */
  readonly places: Map<string, { readonly topicId: string; readonly partition: number }>;
  readonly answers: Promise<Map<string, number | MillraceError>>;
}

export class PartitionEnds {
  readonly #client: ClusterClient;
  readonly #signal: AbortSignalLike;
  /** The questions that have not been sent yet, by leader and isolation. */
  readonly #unsent = new Map<string, Question>();

  constructor(client: ClusterClient, signal: AbortSignalLike) {
    this.#client = client;
    this.#signal = signal;
  }

  /**
   * Returns an end that the leader has reported after the call.
   * @throws MillraceError if the leader does not respond, has changed, or may have changed
   */
  async of({ partition, topic }: TopicPartition, isolation: Isolation): Promise<number> {
    const { metadata } = this.#client;
    const { partitions, topicId } = await metadata.topic(topic, { signal: this.#signal });
    const nodeId = partitions[partition]?.leaderId ?? -1;
    if (nodeId < 0) {
      throw new MillraceError("LEADER_NOT_AVAILABLE", `${topic}-${partition} has no leader`);
    }
    const key = `${topicId}-${partition}`;
    const { answers, places } = this.#questionTo(nodeId, isolation);
    places.set(key, { topicId, partition });
    const answer = (await answers).get(key) ?? new MillraceError("UNCONFIRMED_END");
    if (typeof answer !== "number") {
      throw answer;
    }
    return answer;
  }

  /** Returns the high watermarks by `TOPIC-PARTITION`. @throws as `of` */
  async highWatermarks(places: readonly TopicPartition[]): Promise<Map<string, number>> {
    const entries = places.map(
      async (place) =>
        [`${place.topic}-${place.partition}`, await this.of(place, "uncommitted")] as const,
    );
    return new Map(await Promise.all(entries));
  }

  #questionTo(nodeId: number, isolation: Isolation): Question {
    const key = `${nodeId} ${isolation}`;
    let question = this.#unsent.get(key);
    if (question === undefined) {
      const places: Question["places"] = new Map();
      const turn = new Promise<void>((resolve) => this.#client.runtime.clock.defer(resolve));
      const answers = turn.then(() => {
        this.#unsent.delete(key);
        return this.#ask(nodeId, isolation, places);
      });
      question = { places, answers };
      this.#unsent.set(key, question);
    }
    return question;
  }

  async #ask(
    nodeId: number,
    isolation: Isolation,
    places: Question["places"],
  ): Question["answers"] {
    const partitions = Array.from(places.values(), (place) => ({
      ...place,
      currentLeaderEpoch: -1,
      timestamp: LATEST_TIMESTAMP,
    }));
    const request = { isolationLevel: isolation === "committed" ? 1 : 0, partitions };
    const options = { signal: this.#signal };
    const { body } = await this.#client.request({ nodeId }, "listOffsets", request, options);
    const answers = new Map<string, number | MillraceError>();
    for (const { errorCode, isUnconfirmed, offset, partition, topicId } of body.partitions) {
      if (errorCode !== 0) {
        answers.set(`${topicId}-${partition}`, errorFromItem({ errorCode, errorMessage: null }));
      } else if (isUnconfirmed !== true) {
        answers.set(`${topicId}-${partition}`, offset);
      }
    }
    return answers;
  }
}
