// The sessions in which clients wait for results at this node. A session lives at the leader of its
// queue's results, and ends with that leadership, with its connection, or when its client stops asking.
// It is only in memory: the client adds its waits to a new one.

import { MillraceError } from "@millrace/protocol";
import type { Needs } from "../../../../broker-services.js";
import { IDLE_WAIT_MS } from "../../../../fetching/parked-fetches.js";
import type { Partition } from "../../../../partitions/partition.js";
import type { Caller } from "../../../../requests/caller.js";
import type { QueueReader } from "../job/queue-reader.js";
import { resultsTopic } from "../job/side-records.js";
import { ResultFeed } from "./result-feed.js";
import { WaitSession } from "./wait-session.js";

/** The most waits of all clients at one broker. A session counts as `SESSION_WAITS` more. */
const WAITS_MAX = 500_000;
/** So many fit into any memory. */
const WAITS_ALWAYS = 5_000;
const SESSION_WAITS = 20;
export const SESSION_IDLE_MS: number = 2 * IDLE_WAIT_MS;

interface Entry {
  readonly session: WaitSession;
  usedAtMs: number;
  /** The session's share of `WAITS_MAX`, at its last request. */
  weight: number;
  /** Whether the queue's topics, and the leader of its results, are still those of the session's start. */
  isCurrent(): boolean;
  close(): void;
}

export class WaitSessions {
  readonly #services: Needs<"capacity" | "controller" | "partitions" | "runtime">;
  readonly #byCaller = new WeakMap<Caller, Map<number, Entry>>();
  readonly #entries = new Set<Entry>();
  readonly #feeds = new Map<Partition, ResultFeed>();
  readonly #unsubscribe: () => void;
  #weight = 0;

  constructor(services: Needs<"capacity" | "controller" | "partitions" | "runtime">) {
    this.#services = services;
    this.#unsubscribe = services.controller.subscribe(() =>
      this.#closeWhere((it) => !it.isCurrent()),
    );
  }

  has(caller: Caller, sessionId: number): boolean {
    return this.#byCaller.get(caller)?.has(sessionId) === true;
  }

  /** @throws MillraceError `NOT_LEADER_OR_FOLLOWER` if another node leads the queue's results */
  open(caller: Caller, sessionId: number, reader: QueueReader): void {
    const { controller, partitions } = this.#services;
    const results = resultsTopic(reader);
    const partition = results && partitions.led(results.topicId, 0);
    const ofCaller = this.#byCaller.get(caller) ?? new Map<number, Entry>();
    ofCaller.get(sessionId)?.close();
    const layout = (): string => {
      const topic = resultsTopic(reader);
      const jobs = controller.image.topicsByName.get(reader.topicName);
      return `${jobs?.topicId} ${topic?.topicId} ${topic?.partitions[0]?.leaderEpoch}`;
    };
    const firstLayout = layout();
    const session = new WaitSession(reader);
    const stopFeed = partition && this.#feed(partition, session);
    const stopListening = caller.whenClosed(() => entry.close());
    const entry: Entry = {
      session,
      usedAtMs: 0,
      weight: 0,
      isCurrent: () => layout() === firstLayout,
      close: () => {
        this.#weight -= entry.weight;
        this.#entries.delete(entry);
        ofCaller.delete(sessionId);
        stopListening();
        stopFeed?.();
        session.close();
      },
    };
    this.#byCaller.set(caller, ofCaller.set(sessionId, entry));
    this.#entries.add(entry);
  }

  /** @throws MillraceError `FETCH_SESSION_ID_NOT_FOUND`, `BROKER_OVERLOADED` */
  use(
    caller: Caller,
    { queue, sessionId }: { readonly queue: string; readonly sessionId: number },
    addedCount: number,
  ): WaitSession {
    const entry = this.#byCaller.get(caller)?.get(sessionId);
    if (entry?.session.reader.topicName !== queue) {
      throw new MillraceError(
        "FETCH_SESSION_ID_NOT_FOUND",
        "the session of waits has ended; start a new one",
      );
    }
    const weight = SESSION_WAITS + entry.session.size + addedCount;
    const problem = this.#problemWith(this.#weight + weight - entry.weight, addedCount);
    if (problem !== undefined) {
      entry.close();
      throw new MillraceError("BROKER_OVERLOADED", problem);
    }
    this.#weight += weight - entry.weight;
    entry.weight = weight;
    entry.usedAtMs = this.#services.runtime.clock.monotonicMs();
    return entry.session;
  }

  #problemWith(weight: number, addedCount: number): string | undefined {
    if (weight > WAITS_MAX) {
      return `a broker serves at most ${WAITS_MAX} waits for results; wait for fewer jobs at once`;
    }
    const addsToMany = addedCount > 0 && weight > WAITS_ALWAYS;
    return addsToMany ? this.#services.capacity.memoryProblem("held") : undefined;
  }

  closeIdle(): void {
    const nowMs = this.#services.runtime.clock.monotonicMs();
    this.#closeWhere(({ usedAtMs }) => nowMs - usedAtMs > SESSION_IDLE_MS);
  }

  close(): void {
    this.#unsubscribe();
    this.#closeWhere(() => true);
  }

  #closeWhere(test: (entry: Entry) => boolean): void {
    for (const entry of this.#entries) {
      if (test(entry)) {
        entry.close();
      }
    }
  }

  /** Returns the unsubscribe function. */
  #feed(partition: Partition, session: WaitSession): () => void {
    const feed =
      this.#feeds.get(partition) ?? new ResultFeed(partition, this.#services.runtime.compute);
    this.#feeds.set(partition, feed);
    feed.listeners.add(session);
    return () => {
      feed.listeners.delete(session);
      if (feed.listeners.size === 0) {
        feed.stop();
        this.#feeds.delete(partition);
      }
    };
  }
}
