// A consumer that runs in the background of an application.

import type { Duration, ReaderCloseOptions, RecordFailure, RecordPlace } from "millrace";
import { closeLimit, withClientDefaults } from "millrace/internal";
import { logger } from "./create-client.js";
import type { Started } from "./decorators.js";

/** The option that limits a shutdown. */
export interface ShutdownOptions {
  /**
   * The time that running handlers get at the shutdown. Afterwards their signals abort, and their
   * records are delivered again. By default the signals abort after 30,000, and handlers get 3,000 more.
   */
  readonly closeTimeoutMs?: Duration | undefined;
  /** Aborts the handlers' signals earlier, so that they have the rest of that time to react. */
  readonly abortAfterMs?: Duration | undefined;
}

/** @throws MillraceError `INVALID_CONFIG_VALUE` */
export const closeOptionsOf = (options: ShutdownOptions): ReaderCloseOptions => ({
  timeoutMs: closeLimit(options.closeTimeoutMs, "closeTimeoutMs"),
  abortAfterMs: closeLimit(options.abortAfterMs, "abortAfterMs"),
});

const placeOf = ({ offset, partition, topic }: RecordPlace): string =>
  `${topic}-${partition}@${offset}`;

export class RunningHandler {
  readonly #name: string;
  readonly #consumer: Started["consumer"];
  #failure: string | undefined;
  /** The records that are retried without a limit, by `placeOf`. */
  readonly #stuck = new Map<string, RecordFailure>();

  constructor(name: string, { consumer, running }: Started) {
    this.#name = name;
    this.#consumer = consumer;
    running.catch((error: unknown) => {
      this.#failure = `${name} has stopped: ${String(error)}`;
      logger.error(this.#failure, error instanceof Error ? error.stack : undefined);
    });
  }

  /** Returns why the handler gets no records; empty while it is healthy. */
  problems(stalledMsMax: number): string[] {
    if (this.#failure !== undefined) {
      return [this.#failure];
    }
    const { partitions } = this.#consumer.health();
    const stalled = partitions
      .filter((each) => each.state === "stalled")
      .find(({ stalledMs }) => stalledMs > stalledMsMax);
    if (stalled !== undefined) {
      return [`${this.#name} is stalled: ${stalled.reason}`];
    }
    // Another member may have taken over a failing record.
    for (const [place, { partition, topic }] of this.#stuck) {
      if (!partitions.some((each) => each.topic === topic && each.partition === partition)) {
        this.#stuck.delete(place);
      }
    }
    return [...this.#stuck].map(
      ([place, { error }]) => `${this.#name} keeps retrying ${place}: ${String(error)}`,
    );
  }

  /** Reports the record as a problem until `recover`. */
  stick(failure: RecordFailure): void {
    this.#stuck.set(placeOf(failure), failure);
  }

  /** A later record's success counts too, because another member may have finished the failing one. */
  recover({ offset, partition, topic }: RecordPlace): void {
    for (const [place, failure] of this.#stuck) {
      if (failure.topic === topic && failure.partition === partition && failure.offset <= offset) {
        this.#stuck.delete(place);
      }
    }
  }

  close(options: ReaderCloseOptions): Promise<void> {
    return this.#consumer.close(withClientDefaults(options));
  }
}
