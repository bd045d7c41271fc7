// All live reads of a client at one broker. They share one long poll, and a request names only the
// reads that have begun or ended since the previous one.

import { type ClusterClient, errorFromItem, underSignal } from "@millrace/client-core";
import type { NodeId, RequestOf, ResponseOf } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";

/** The broker reports the position of a quiet key this often. */
const WAIT_MS = 30_000;
const RESPONSE_BYTES = 1024 * 1024;
/** Even with the longest keys, a request stays below 1 MiB. */
const READS_PER_REQUEST = 200;
/** Consumers with `keys` choose higher ids. */
const SESSION_ID = 1;
const ID_END = 2 ** 31;

type Wanted = RequestOf<"fetchKeys">["reads"][number];

export interface WatchPosition
  extends Pick<Wanted, "fetchOffset" | "lastEpoch" | "partition" | "topicId"> {
  readonly key: Uint8Array;
}

export interface WatchReport {
  readonly report: ResponseOf<"fetchKeys">["reads"][number];
  readonly batches: Uint8Array;
}

interface Waiter {
  readonly resolve: (report: WatchReport) => void;
  readonly reject: (error: unknown) => void;
}

export class WatchSession {
  readonly #cluster: ClusterClient;
  readonly #nodeId: NodeId;
  readonly #waiters = new Map<number, Waiter>();
  readonly #unsent = new Map<number, WatchPosition>();
  #forgotten: number[] = [];
  /** A failure replaces it, and the next request then begins a new session. */
  #state = { sequence: 0, requestsInFlight: 0 };
  #lastId = 0;
  #isPlanned = false;

  constructor(cluster: ClusterClient, nodeId: NodeId) {
    this.#cluster = cluster;
    this.#nodeId = nodeId;
  }

  /** Resolves with the key's next records, or with its position after a quiet time. */
  async next(position: WatchPosition, signal: AbortSignalLike | undefined): Promise<WatchReport> {
    this.#lastId = (this.#lastId + 1) % ID_END;
    const id = this.#lastId;
    const reported = new Promise<WatchReport>((resolve, reject) =>
      this.#waiters.set(id, { resolve, reject }),
    );
    this.#unsent.set(id, position);
    this.#plan();
    try {
      return await underSignal(reported, signal);
    } finally {
      if (this.#waiters.delete(id) && !this.#unsent.delete(id)) {
        this.#forgotten.push(id);
        this.#plan();
      }
    }
  }

  /** Waits for one turn, in which the loops that have just got records ask for their next ones. */
  #plan(): void {
    if (!this.#isPlanned) {
      this.#isPlanned = true;
      this.#cluster.runtime.clock.defer(() => {
        this.#isPlanned = false;
        while (this.#needsRequest) {
          void this.#request();
        }
      });
    }
  }

  get #needsRequest(): boolean {
    const lacksPoll = this.#waiters.size > 0 && this.#state.requestsInFlight === 0;
    return lacksPoll || this.#unsent.size > 0 || this.#forgotten.length > 0;
  }

  /** Never rejects. */
  async #request(): Promise<void> {
    const cluster = this.#cluster;
    const state = this.#state;
    const options = { timeoutMs: WAIT_MS + cluster.requestTimeoutMs, isIdleTimeout: true };
    state.requestsInFlight += 1;
    try {
      const { body, records } = await cluster.request(
        { nodeId: this.#nodeId },
        "fetchKeys",
        this.#takeChanges(),
        options,
      );
      let end = 0;
      for (const report of body.reads) {
        end += report.recordsLength;
        const waiter = this.#waiters.get(report.id);
        this.#waiters.delete(report.id);
        if (report.errorCode === 0) {
          waiter?.resolve({ report, batches: records.subarray(end - report.recordsLength, end) });
        } else {
          waiter?.reject(errorFromItem(report));
        }
      }
    } catch (error) {
      if (state === this.#state) {
        this.#failAll(error);
      }
    }
    state.requestsInFlight -= 1;
    this.#plan();
  }

  #takeChanges(): RequestOf<"fetchKeys"> {
    const keys: Uint8Array[] = [];
    const reads: Wanted[] = [];
    for (const [id, { fetchOffset, key, lastEpoch, partition, topicId }] of this.#unsent) {
      if (reads.length === READS_PER_REQUEST) {
        break;
      }
      this.#unsent.delete(id);
      reads.push({
        id,
        topicId,
        partition,
        keyIndex: keys.length,
        fetchOffset,
        lastEpoch,
        awaitedOffset: -1,
      });
      keys.push(key);
    }
    return {
      sessionId: SESSION_ID,
      sequence: this.#state.sequence++,
      maxWaitMs: WAIT_MS,
      maxBytes: RESPONSE_BYTES,
      isolationLevel: 1,
      keys,
      reads,
      forgotten: this.#forgotten.splice(0),
    };
  }

  /** The lost response may have had the report of any read. */
  #failAll(error: unknown): void {
    this.#state = { sequence: 0, requestsInFlight: 0 };
    for (const { reject } of this.#waiters.values()) {
      reject(error);
    }
    this.#waiters.clear();
    this.#unsent.clear();
    this.#forgotten = [];
  }
}
