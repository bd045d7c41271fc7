// A consumer that runs in the background of an application.

import { logger } from "./create-client.js";
import type { Started } from "./decorators.js";

/** A shutdown waits this long for running handlers, as the client's own `close()` does. */
const CLOSE_TIMEOUT_MS = 30_000;

export class RunningHandler {
  readonly #name: string;
  readonly #consumer: Started["consumer"];
  #failure: string | undefined;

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
    const stalled = this.#consumer
      .health()
      .partitions.filter((each) => each.state === "stalled")
      .find(({ stalledMs }) => stalledMs > stalledMsMax);
    return stalled === undefined ? [] : [`${this.#name} is stalled: ${stalled.reason}`];
  }

  close(): Promise<void> {
    return this.#consumer.close({ timeoutMs: CLOSE_TIMEOUT_MS });
  }
}
