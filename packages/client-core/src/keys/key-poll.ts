// The live reads of single keys at one leader, for an SDK's watches or a broker's HTTP readers. A read
// ends with its first report, so nothing is fetched for a reader that has not taken its last records.

import type { RequestOf, ResponseOf } from "@millrace/protocol";
import type { AbortSignalLike, Clock } from "@millrace/runtime";
import { Budget } from "@millrace/runtime";
import { underSignal } from "../abort.js";
import { errorFromItem } from "../connection/connection-errors.js";
import type { Answer } from "../request.js";
import { LongPoll, type PollChanges } from "../waits/long-poll.js";

/** A connection has one such session. Consumers with `keys` choose higher ids. */
export const KEY_POLL_SESSION_ID = 1;
/** Even with the longest keys, a request stays below 1 MiB. */
const READS_PER_REQUEST = new Budget("watch.request.reads", 200);
const ID_END = 2 ** 31;

type Request = RequestOf<"fetchKeys">;

export interface KeyPosition
  extends Pick<Request["reads"][number], "fetchOffset" | "lastEpoch" | "partition" | "topicId"> {
  readonly key: Uint8Array;
}

export interface KeyReport {
  readonly report: ResponseOf<"fetchKeys">["reads"][number];
  /** A view of the response. */
  readonly batches: Uint8Array;
}

export interface KeyPollOptions extends Pick<Request, "maxBytes" | "maxWaitMs"> {
  readonly clock: Clock;
  send(request: Request): Promise<Answer<"fetchKeys">>;
}

interface Read {
  readonly id: number;
  readonly position: KeyPosition;
  readonly resolve: (report: KeyReport) => void;
  readonly reject: (error: unknown) => void;
}

/** Returns each report of a response with its own batches. */
export function keyReportsIn({ body, records }: Answer<"fetchKeys">): KeyReport[] {
  let end = 0;
  return body.reads.map((report) => {
    end += report.recordsLength;
    return { report, batches: records.subarray(end - report.recordsLength, end) };
  });
}

export class KeyPoll {
  readonly #options: KeyPollOptions;
  readonly #reads = new Map<number, Read>();
  #poll: LongPoll<Read>;
  #lastId = 0;

  constructor(options: KeyPollOptions) {
    this.#options = options;
    this.#poll = this.#newSession();
  }

  /**
   * Resolves with the key's next committed records, or with its new position after `maxWaitMs`.
   * Resolves to undefined if the leader's log lacks the position. A read of the key then tells
   * whether that break concerns it.
   */
  async next(position: KeyPosition, signal?: AbortSignalLike): Promise<KeyReport | undefined> {
    this.#lastId = (this.#lastId + 1) % ID_END;
    const id = this.#lastId;
    const reported = new Promise<KeyReport>((resolve, reject) => {
      const read = { id, position, resolve, reject };
      this.#reads.set(id, read);
      this.#poll.add(id, read);
    });
    try {
      const next = await underSignal(reported, signal);
      const error = next.report.errorCode === 0 ? undefined : errorFromItem(next.report);
      if (error !== undefined && error.code !== "OFFSET_OUT_OF_RANGE") {
        throw error;
      }
      return error === undefined && !next.report.isDiverging ? next : undefined;
    } finally {
      this.#reads.delete(id);
      this.#poll.drop(id);
    }
  }

  #newSession(): LongPoll<Read> {
    return new LongPoll({
      clock: this.#options.clock,
      changesPerRequest: READS_PER_REQUEST.limit,
      send: (changes) => this.#send(changes),
      // The unsent reads fail too, so that their readers look for the present leader.
      onFailure: (error) => {
        this.#poll = this.#newSession();
        for (const { reject } of this.#reads.values()) {
          reject(error);
        }
      },
    });
  }

  async #send({ added, dropped, sequence }: PollChanges<Read>): Promise<void> {
    const { maxBytes, maxWaitMs } = this.#options;
    const answer = await this.#options.send({
      sessionId: KEY_POLL_SESSION_ID,
      sequence,
      maxWaitMs,
      maxBytes,
      isolationLevel: 1,
      keys: added.map(({ position }) => position.key),
      reads: added.map(({ id, position }, keyIndex) => {
        const { fetchOffset, lastEpoch, partition, topicId } = position;
        return { id, topicId, partition, keyIndex, fetchOffset, lastEpoch, awaitedOffset: -1 };
      }),
      forgotten: dropped,
    });
    for (const next of keyReportsIn(answer)) {
      this.#poll.ended(next.report.id);
      this.#reads.get(next.report.id)?.resolve(next);
    }
  }
}
