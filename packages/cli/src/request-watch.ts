// Watches the clients' diagnostics for failed requests: a retried error shows nowhere else until
// the last attempt is over.

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { type ErrorName, isMillraceError } from "@millrace/protocol";
import type { Obstacle } from "./terminal/waiting.js";

const CHANNEL = "millrace:request";

interface Failure {
  readonly code: ErrorName;
  readonly reason: string;
  readonly sinceMs: number;
}

export class RequestWatch {
  /** By API: metadata may answer while the node that it names cannot be reached. */
  readonly #failing = new Map<unknown, Failure>();

  readonly #onRequest = (message: unknown): void => {
    const { api, error } = message as { readonly api: unknown; readonly error: unknown };
    // A request that this process cancelled is not repeated, so it is no obstacle.
    if (!isMillraceError(error) || error.code === "ABORTED") {
      this.#failing.delete(api);
      return;
    }
    const { code, reason } = error;
    const sinceMs = this.#failing.get(api)?.sinceMs ?? performance.now();
    this.#failing.set(api, { code, reason, sinceMs });
  };

  constructor() {
    subscribe(CHANNEL, this.#onRequest);
  }

  /** The failure that lasts longest. */
  obstacle(): Obstacle | undefined {
    const [first] = [...this.#failing.values()].sort((a, b) => a.sinceMs - b.sinceMs);
    return first && { ...first, forMs: performance.now() - first.sinceMs };
  }

  stop(): void {
    unsubscribe(CHANNEL, this.#onRequest);
  }
}
