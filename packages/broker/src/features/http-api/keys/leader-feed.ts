// The live reads of all HTTP readers whose keys one broker leads. They share one session and one long
// poll, because a connection between nodes carries few requests. A read ends with its first report,
// so nothing is fetched for a client that has not taken its last records.

import type { NodeId, RequestOf, ResponseOf } from "@millrace/protocol";
import { TRAVEL_MS } from "../leader-reads.js";
import type { HttpApiBroker } from "../services.js";
import { WAIT_MS } from "../shared-reads.js";

/** A session belongs to a connection, and nothing else reads by key on this channel. */
const SESSION_ID = 1;
const RESPONSE_BYTES = 256 * 1024;
/** A request with this many of the longest keys still fits into a frame. */
const READS_PER_REQUEST = 200;

export type KeyPosition = Omit<
  RequestOf<"fetchKeys">["reads"][number],
  "awaitedOffset" | "id" | "keyIndex"
>;
export type KeyReport = ResponseOf<"fetchKeys">["reads"][number] & { readonly batches: Uint8Array };

interface Read {
  readonly id: number;
  readonly key: Uint8Array;
  readonly position: KeyPosition;
  readonly resolve: (report: KeyReport) => void;
  readonly reject: (error: unknown) => void;
}

interface Session {
  /** The reads that the leader has. */
  readonly reads: Map<number, Read>;
  sequence: number;
  openRequests: number;
}

const newSession = (): Session => ({ reads: new Map(), sequence: 0, openRequests: 0 });

export class LeaderFeed {
  readonly #broker: HttpApiBroker;
  readonly #leader: NodeId;
  readonly #unsent: Read[] = [];
  #session = newSession();
  #lastId = 0;
  #isScheduled = false;

  constructor(broker: HttpApiBroker, leader: NodeId) {
    this.#broker = broker;
    this.#leader = leader;
  }

  /**
   * Resolves with the key's next committed records, or with its new position after `WAIT_MS`.
   * @throws MillraceError as `NodeRequests.request`
   */
  next(key: Uint8Array, position: KeyPosition): Promise<KeyReport> {
    return new Promise((resolve, reject) => {
      this.#lastId = (this.#lastId + 1) % 2 ** 31;
      this.#unsent.push({ id: this.#lastId, key, position, resolve, reject });
      this.#schedule();
    });
  }

  #schedule(): void {
    if (this.#isScheduled) {
      return;
    }
    this.#isScheduled = true;
    this.#broker.runtime.clock.defer(() => {
      this.#isScheduled = false;
      const { openRequests, reads } = this.#session;
      // A second request ends the wait of the first.
      if (this.#unsent.length > 0 ? openRequests < 2 : openRequests === 0 && reads.size > 0) {
        void this.#poll(this.#session, this.#unsent.splice(0, READS_PER_REQUEST));
        this.#schedule();
      }
    });
  }

  /** Never rejects. */
  async #poll(session: Session, added: readonly Read[]): Promise<void> {
    for (const read of added) {
      session.reads.set(read.id, read);
    }
    const request = {
      sessionId: SESSION_ID,
      sequence: session.sequence++,
      maxWaitMs: WAIT_MS,
      maxBytes: RESPONSE_BYTES,
      isolationLevel: 1,
      keys: added.map(({ key }) => key),
      reads: added.map(({ id, position }, keyIndex) => ({
        ...position,
        id,
        keyIndex,
        awaitedOffset: -1,
      })),
      forgotten: [],
    };
    const options = { channel: "client-waits", timeoutMs: WAIT_MS + TRAVEL_MS } as const;
    session.openRequests++;
    try {
      const { body, records } = await this.#broker.nodes.request(
        this.#leader,
        "fetchKeys",
        request,
        options,
      );
      let end = 0;
      for (const report of body.reads) {
        end += report.recordsLength;
        // A copy, because a slow client would otherwise keep the whole response in memory.
        const batches = new Uint8Array(records.subarray(end - report.recordsLength, end));
        session.reads.get(report.id)?.resolve({ ...report, batches });
        session.reads.delete(report.id);
      }
    } catch (error) {
      this.#end(session, error);
    }
    session.openRequests--;
    this.#schedule();
  }

  /** The unsent reads fail too, so that their readers look for the present leader. */
  #end(session: Session, error: unknown): void {
    if (session === this.#session) {
      this.#session = newSession();
      for (const { reject } of [...session.reads.values(), ...this.#unsent.splice(0)]) {
        reject(error);
      }
    }
  }
}
