// The listeners of a consumer, a queue's worker, a table or a stream application.

import { describeError } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { ClientRuntime, Logger, Timer } from "@millrace/runtime";
import { contextsOf, type InContext } from "@millrace/runtime";
import type { ConsumerEvents, Gap } from "./consumer-events.js";

/** Shorter troubles are over before anybody could do something. */
const STALLED_MS = 2_000;
const LOOK_INTERVAL_MS = 500;

/** The events of all kinds of readers. */
const EVENT_NAMES = Object.keys({
  gap: true,
  failed: true,
  expired: true,
  stalled: true,
  recovered: true,
  topicDeleted: true,
} satisfies Record<keyof ConsumerEvents, true>);

/** The events that follow from a reader's health. */
interface HealthEvents {
  readonly stalled: { readonly stalledMs: number };
  readonly recovered: { readonly stalledMs: number };
}

/** Marks a listener of Millrace's own, which does not show that the user's program expects the event. */
export const ownListener = <Event>(listener: (event: Event) => unknown): typeof listener =>
  Object.assign((event: Event) => listener(event), { isOwn: true });

/** The listeners of one event. Each runs in the async context in which it was added. */
export class Listeners<Event> {
  readonly #runtime: ClientRuntime;
  readonly #name: string;
  readonly #added = new Map<(event: Event) => unknown, InContext>();

  constructor(runtime: ClientRuntime, name: string) {
    this.#runtime = runtime;
    this.#name = name;
  }

  get size(): number {
    return this.#added.size;
  }

  get hasUsers(): boolean {
    return [...this.#added.keys()].some((listener) => !("isOwn" in listener));
  }

  /** Returns the unsubscribe function. */
  add(listener: (event: Event) => unknown): () => void {
    this.#added.set(listener, contextsOf(this.#runtime).capture());
    return () => this.#added.delete(listener);
  }

  /** A listener that throws or rejects harms neither the reader nor the other listeners. */
  tell(event: Event): void {
    const report = (error: unknown): void =>
      this.#runtime.logger.error(
        { event: this.#name, error: describeError(error) },
        "a listener of the consumer threw",
      );
    for (const [listener, inContext] of this.#added) {
      try {
        Promise.resolve(inContext(() => listener(event))).catch(report);
      } catch (error) {
        report(error);
      }
    }
  }
}

export class EventListeners<Events extends HealthEvents = ConsumerEvents> {
  readonly #logger: Logger;
  readonly #clock: ClientRuntime["clock"];
  readonly #health: () => Events["stalled"] & Events["recovered"];
  #timer: Timer | undefined;
  #isStalled = false;
  #isClosed = false;
  readonly #runtime: ClientRuntime;
  readonly #listeners = new Map<keyof Events, Listeners<never>>();

  constructor(runtime: ClientRuntime, health: () => Events["stalled"] & Events["recovered"]) {
    this.#logger = runtime.logger;
    this.#clock = runtime.clock;
    this.#runtime = runtime;
    this.#health = health;
  }

  /** Returns the unsubscribe function. @throws MillraceError `INVALID_ARGUMENT` */
  add<Name extends keyof Events>(name: Name, listener: (event: Events[Name]) => void): () => void {
    if (!EVENT_NAMES.includes(String(name))) {
      const hint =
        name === "completed"
          ? "; a worker of a defined queue has onCompleted(listener)"
          : name === "error"
            ? "; an error that ends a reader rejects its run or loop"
            : "";
      throw new MillraceError(
        "INVALID_ARGUMENT",
        `on: ${String(name)} is no event; readers emit ${EVENT_NAMES.join(", ")}${hint}`,
        { fatal: false },
      );
    }
    const listeners =
      this.#listeners.get(name) ?? new Listeners<never>(this.#runtime, String(name));
    this.#listeners.set(name, listeners);
    const unsubscribe = listeners.add(listener);
    if ((name === "stalled" || name === "recovered") && this.#timer === undefined) {
      this.#lookLater();
    }
    return unsubscribe;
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

  /** Whether the user's program listens to the event. */
  isHeard(name: keyof Events): boolean {
    return this.#listeners.get(name)?.hasUsers === true;
  }

  tellGap(this: EventListeners, gap: Gap): void {
    const { message, ...fields } = gap;
    this.#logger.warn(fields, message);
    this.tell("gap", gap);
  }

  tell<Name extends keyof Events>(name: Name, event: Events[Name]): void {
    this.#listeners.get(name)?.tell(event as never);
  }
}
