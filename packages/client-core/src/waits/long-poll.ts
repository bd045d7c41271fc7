// One session of long polls that any number of waits share, so that they take few of a connection's
// credits. The broker remembers the waits, and a request has only the changes. Each request ends the
// wait of the one before it.

import type { Clock } from "@millrace/runtime";
import { YoungMap, YoungSet } from "@millrace/runtime";

/** One request waits, and the next one ends it. Further changes gather meanwhile. */
const OPEN_REQUESTS = 2;
/** Full requests gain nothing by gathering, so more of them may be open. */
const OPEN_FULL_REQUESTS = 16;

export interface PollChanges<Wait> {
  readonly added: readonly Wait[];
  /** The ids of waits that the broker shall forget. */
  readonly dropped: readonly number[];
  /** Counts the session's requests from 0. */
  readonly sequence: number;
  /** The session had neither a wait nor a request, so a broker may have forgotten it. */
  readonly wasIdle: boolean;
  /** Further changes did not fit into this request. */
  readonly hasMore: boolean;
}

export interface LongPollOptions<Wait> {
  readonly clock: Pick<Clock, "defer">;
  readonly changesPerRequest: number;
  /** Makes one request, and calls `ended` for each wait that the response ends. */
  send(changes: PollChanges<Wait>): Promise<void>;
  /** The session is over, because the lost response may have ended any wait. */
  onFailure(error: unknown): void;
}

export class LongPoll<Wait> {
  readonly #options: LongPollOptions<Wait>;
  /** The changes that are not sent yet. */
  readonly #added = new YoungMap<number, Wait>();
  readonly #dropped: number[] = [];
  /** The waits that the broker has. */
  readonly #sent = new YoungSet<number>();
  #sequence = 0;
  #openRequests = 0;
  #isScheduled = false;
  #isClosed = false;

  constructor(options: LongPollOptions<Wait>) {
    this.#options = options;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  add(id: number, wait: Wait): void {
    this.#added.set(id, wait);
    this.#schedule();
  }

  drop(id: number): void {
    this.#added.delete(id);
    if (this.#sent.delete(id)) {
      this.#dropped.push(id);
      this.#schedule();
    }
  }

  /** Notes that the broker has forgotten the wait. */
  ended(id: number): void {
    this.#sent.delete(id);
  }

  fail(error: unknown): void {
    if (!this.#isClosed) {
      this.close();
      this.#options.onFailure(error);
    }
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Waits for one turn, in which the callers whose waits have just ended add their next ones. */
  #schedule(): void {
    if (this.#isScheduled) {
      return;
    }
    this.#isScheduled = true;
    this.#options.clock.defer(() => {
      this.#isScheduled = false;
      while (!this.#isClosed && this.#needsRequest) {
        void this.#request();
      }
    });
  }

  get #needsRequest(): boolean {
    const changes = this.#added.size + this.#dropped.length;
    if (changes === 0) {
      return this.#openRequests === 0 && this.#sent.size > 0;
    }
    const isFull = changes >= this.#options.changesPerRequest;
    return this.#openRequests < (isFull ? OPEN_FULL_REQUESTS : OPEN_REQUESTS);
  }

  /** Never rejects. */
  async #request(): Promise<void> {
    const changes = this.#takeChanges();
    this.#openRequests += 1;
    try {
      await this.#options.send(changes);
      this.#openRequests -= 1;
      this.#schedule();
    } catch (error) {
      this.fail(error);
    }
  }

  #takeChanges(): PollChanges<Wait> {
    const { changesPerRequest } = this.#options;
    const wasIdle = this.#sent.size === 0 && this.#openRequests === 0;
    const added: Wait[] = [];
    for (const [id, wait] of this.#added) {
      this.#added.delete(id);
      this.#sent.add(id);
      if (added.push(wait) === changesPerRequest) {
        break;
      }
    }
    const dropped = this.#dropped.splice(0, changesPerRequest);
    const hasMore = this.#added.size + this.#dropped.length > 0;
    return { added, dropped, wasIdle, hasMore, sequence: this.#sequence++ };
  }
}
