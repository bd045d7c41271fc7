import type { Admin, Millrace } from "millrace";
import type { RunningHandler } from "./running-handler.js";

/** The limits of a health check. */
export interface HealthOptions {
  /** The longest wait for a broker's response. Default 2,000. */
  readonly timeoutMs?: number;
  /** A handler is unhealthy when it has been unable to read for longer. Default 30,000. */
  readonly stalledMs?: number;
}

/** A result in the form of Terminus' health indicators. */
export type HealthResult = Record<string, { status: "up" | "down"; problems: string[] }>;

/** The health indicator of a client and its handlers. */
export class MillraceHealth {
  readonly #admin: Admin;
  readonly #handlers: readonly RunningHandler[];

  constructor(client: Millrace, handlers: readonly RunningHandler[]) {
    this.#admin = client.admin();
    this.#handlers = handlers;
  }

  /** Reports `down` when no broker responds, or a handler has stopped or is stalled. */
  async check(key = "millrace", options: HealthOptions = {}): Promise<HealthResult> {
    const { stalledMs = 30_000, timeoutMs = 2_000 } = options;
    const problems = this.#handlers.flatMap((handler) => handler.problems(stalledMs));
    await this.#admin
      .listTopics({ timeoutMs })
      .catch((error: unknown) => problems.push(String(error)));
    return { [key]: { status: problems.length === 0 ? "up" : "down", problems } };
  }
}
