// Tells the brokers how many expired records a consumer has skipped, because only it can know. The
// counts feed a metric, so a report that fails is logged and not repeated.

import { AbortSource } from "@millrace/client-core";
import { reasonOf } from "@millrace/protocol";
import type { Timer } from "@millrace/runtime";
import type { ClusterPort } from "./cluster-port.js";

export type ReportingClient = Omit<ClusterPort, "close">;

const INTERVAL_MS = 1_000;
const TIMEOUT_MS = 1_000;

export class ExpiryReports {
  readonly #client: ReportingClient;
  /** The records since the last report, by topic. */
  readonly #counts = new Map<string, number>();
  #timer: Timer | undefined;

  constructor(client: ReportingClient) {
    this.#client = client;
  }

  add(topic: string): void {
    this.#counts.set(topic, (this.#counts.get(topic) ?? 0) + 1);
    this.#timer ??= this.#client.runtime.clock.setTimer(INTERVAL_MS, () => void this.flush());
  }

  /** Sends the counts now. It never rejects. */
  async flush(): Promise<void> {
    const counts = [...this.#counts];
    this.#counts.clear();
    this.#timer?.cancel();
    this.#timer = undefined;
    await Promise.all(counts.map(([topic, records]) => this.#report(topic, records)));
  }

  async #report(topic: string, records: number): Promise<void> {
    const { metadata, runtime } = this.#client;
    const topicId = metadata.cachedTopic(topic)?.topicId;
    if (topicId === undefined) {
      return;
    }
    const deadline = new AbortSource();
    const timer = runtime.clock.setTimer(TIMEOUT_MS, () => deadline.abort(undefined));
    try {
      await this.#client.request(
        "any",
        "reportExpired",
        { topicId, records },
        { signal: deadline.signal },
      );
    } catch (error) {
      runtime.logger.debug(
        { topic, records, reason: reasonOf(error) },
        "expired records are not reported",
      );
    } finally {
      timer.cancel();
    }
  }
}
