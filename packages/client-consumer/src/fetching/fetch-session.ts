// One incremental fetch session with one broker (KIP-227), seen from the client: which partitions
// the broker has on its list, and so which have to be named in the next request. Pure.

import type { RequestOf } from "@millrace/protocol";
import { firstTurn, rotated } from "./first-turn.js";

export type FetchPartition = RequestOf<"fetch">["partitions"][number];
type ForgottenPartition = RequestOf<"fetch">["forgotten"][number];

export interface SessionRequest {
  readonly sessionId: number;
  readonly sessionEpoch: number;
  readonly partitions: readonly FetchPartition[];
  readonly forgotten: readonly ForgottenPartition[];
}

const EPOCH_MAX = 0x7fffffff;

export class FetchSession {
  #sessionId = 0;
  /** 0: the next request asks for a new session and names everything. */
  #epoch = 0;
  /** Rises with each response without a session. The broker rotates the partitions only of a session. */
  #turn: number | undefined;
  readonly #known = new Map<string, FetchPartition>();

  /** The next request, for exactly the partitions of `wanted` (by their keys). */
  plan(wanted: ReadonlyMap<string, FetchPartition>): SessionRequest {
    let partitions: FetchPartition[] = [];
    const forgotten: ForgottenPartition[] = [];
    if (this.#epoch === 0) {
      this.#known.clear();
    }
    for (const [key, partition] of wanted) {
      if (!isSame(this.#known.get(key), partition)) {
        partitions.push(partition);
        this.#known.set(key, partition);
      }
    }
    if (this.#known.size > wanted.size) {
      for (const [key, { topicId, partition }] of this.#known) {
        if (!wanted.has(key)) {
          forgotten.push({ topicId, partition });
          this.#known.delete(key);
        }
      }
    }
    if (this.#epoch === 0 && partitions.length > 1) {
      // Only the first partition with records may exceed the limits, so each comes first in turn.
      this.#turn ??= firstTurn(partitions, partitions.length);
      partitions = rotated(partitions, this.#turn % partitions.length);
    }
    return { sessionId: this.#sessionId, sessionEpoch: this.#epoch, partitions, forgotten };
  }

  /** Whether the broker knows the partitions of the last request. */
  get isEstablished(): boolean {
    return this.#epoch > 0;
  }

  /** Notes a known partition's new position, for `planChanges`, and returns it. */
  change(key: string, partition: FetchPartition): FetchPartition {
    this.#known.set(key, partition);
    return partition;
  }

  /** The next request of an established session, for the same partitions as the last. */
  planChanges(partitions: readonly FetchPartition[]): SessionRequest {
    return { sessionId: this.#sessionId, sessionEpoch: this.#epoch, partitions, forgotten: [] };
  }

  /** Returns the request that ends the session; undefined if the broker has named none. */
  ending(): SessionRequest | undefined {
    return this.#sessionId === 0
      ? undefined
      : { sessionId: this.#sessionId, sessionEpoch: -1, partitions: [], forgotten: [] };
  }

  /** The request was answered; `sessionId` 0: the broker keeps no session for us. */
  answered(sessionId: number): void {
    this.#sessionId = sessionId;
    if (sessionId === 0) {
      this.#turn = (this.#turn ?? 0) + 1;
      this.reset();
      return;
    }
    this.#epoch = this.#epoch >= EPOCH_MAX ? 1 : this.#epoch + 1;
  }

  /**
   * The response is lost, or the broker forgot the session: begin with a full request. It names the
   * old session, so that the broker ends that one (and its long poll, if one is left) and does not
   * keep a slot for it.
   */
  reset(): void {
    this.#epoch = 0;
    this.#known.clear();
  }
}

function isSame(known: FetchPartition | undefined, wanted: FetchPartition): boolean {
  return (
    known !== undefined &&
    known.fetchOffset === wanted.fetchOffset &&
    known.maxBytes === wanted.maxBytes &&
    known.currentLeaderEpoch === wanted.currentLeaderEpoch &&
    known.lastFetchedEpoch === wanted.lastFetchedEpoch
  );
}
