// The consumer's events and their listeners.

import { describeError } from "@millrace/client-core/internal";
import type { Offset, TopicPartition } from "@millrace/protocol";
import type { ClientRuntime, Logger, Timer } from "@millrace/runtime";
import type { ExpiredRecord } from "./expiry.js";
import type { ConsumerHealth } from "./partitions/consumer-health.js";

/**
 * The consumer goes on elsewhere than behind the last record it handed out. The records in between
 * were not delivered: they are unreadable, or were skipped.
 */
export interface Gap extends TopicPartition {
  /**
   * `"deleted"`: the log begins later now. `"recreated"`: the topic was deleted and created again.
   * `"beyond-end"`: the log ends before the position. `"truncated"`: the log lost records that were
   * handed out (an unclean election); reading goes on with what took their place. `"corrupt"`: a
   * record batch, a segment or a tiered object is damaged, and `onCorrupt` is `"skip"`.
   */
  readonly reason: "deleted" | "recreated" | "beyond-end" | "truncated" | "corrupt";
  /** The first missing offset. */
  readonly fromOffset: Offset;
  /** The offset at which the consumer continues. */
  readonly toOffset: Offset;
  /** At most this many records were passed over; null: unknown, the topic they were in is gone. */
  readonly lostRecords: number | null;
  /** All of this in a sentence. */
  readonly message: string;
}

/** A handler of `run` threw, or took longer than `timeoutMs`. */
export interface RecordFailure extends TopicPartition {
  readonly offset: Offset;
  /** How often the record was tried by now. */
  readonly attempts: number;
  /** It is not tried again: it becomes a dead letter, or ends the run. */
  readonly isFinal: boolean;
  /** The error that the handler threw. */
  readonly error: unknown;
}

/** The events of a consumer by name, with what their listeners get. */
export interface ConsumerEvents {
  readonly gap: Gap;
  readonly failed: RecordFailure;
  readonly expired: ExpiredRecord;
  /** A partition could not be read for two seconds; `health()` of that moment, with the reasons. */
  readonly stalled: ConsumerHealth;
  /** All partitions can be read again. */
  readonly recovered: ConsumerHealth;
}

/** Shorter troubles are over before anybody could do something. */
const STALLED_MS = 2_000;
const LOOK_INTERVAL_MS = 500;

type Listener<Name extends keyof ConsumerEvents> = (event: ConsumerEvents[Name]) => void;

export class EventListeners {
  readonly #logger: Logger;
  readonly #clock: ClientRuntime["clock"];
  readonly #health: () => ConsumerHealth;
  #timer: Timer | undefined;
  #isStalled = false;
  #isClosed = false;
  readonly #listeners = new Map<keyof ConsumerEvents, Set<Listener<never>>>();

  constructor({ clock, logger }: ClientRuntime, health: () => ConsumerHealth) {
    this.#logger = logger;
    this.#clock = clock;
    this.#health = health;
  }

  /** Returns how to stop listening. */
  add<Name extends keyof ConsumerEvents>(name: Name, listener: Listener<Name>): () => void {
    const listeners = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, listeners);
    listeners.add(listener);
    if ((name === "stalled" || name === "recovered") && this.#timer === undefined) {
      this.#lookLater();
    }
    return () => listeners.delete(listener);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /** Schedules the next check, but only while there are listeners. */
  #lookLater(): void {
    const isHeard = [this.#listeners.get("stalled"), this.#listeners.get("recovered")].some(
      (listeners) => (listeners?.size ?? 0) > 0,
    );
    this.#timer =
      isHeard && !this.#isClosed
        ? this.#clock.setTimer(LOOK_INTERVAL_MS, () => this.#look())
        : undefined;
  }

  #look(): void {
    const health = this.#health();
    if (!this.#isStalled && health.stalledMs >= STALLED_MS) {
      this.#isStalled = true;
      this.tell("stalled", health);
    } else if (this.#isStalled && health.stalledMs === 0) {
      this.#isStalled = false;
      this.tell("recovered", health);
    }
    this.#lookLater();
  }

  tellGap(gap: Gap): void {
    const { message, ...fields } = gap;
    this.#logger.warn(fields, message);
    this.tell("gap", gap);
  }

  /** A listener that throws harms neither the consumer nor the other listeners. */
  tell<Name extends keyof ConsumerEvents>(name: Name, event: ConsumerEvents[Name]): void {
    for (const listener of this.#listeners.get(name) ?? []) {
      try {
        (listener as Listener<Name>)(event);
      } catch (error) {
        this.#logger.error(
          { event: name, error: describeError(error) },
          "a listener of the consumer threw",
        );
      }
    }
  }
}
