// The response to an end that its broker cannot confirm, because it reaches neither the partition's
// other replicas nor a controller. The others may have elected a new leader, and the reader first
// looks for that one. If they are dead instead, `onUnconfirmedEnd` decides. It also decides about
// the end of a mirror that has stopped inside a transaction.

import { MillraceError, type TopicPartition } from "@millrace/protocol";
import type { ClientRuntime } from "@millrace/runtime";
import type { ConsumerConfig } from "../consumer-config.js";

/** A cluster replaces a faulty leader within this time. */
const FAILOVER_MS = 10_000;

export class UnconfirmedEnds {
  readonly #runtime: ClientRuntime;
  readonly #isAccepted: boolean;
  #firstSeenAtMs: number | undefined;

  constructor(runtime: ClientRuntime, config: Pick<ConsumerConfig, "onUnconfirmedEnd">) {
    this.#runtime = runtime;
    this.#isAccepted = config.onUnconfirmedEnd === "accept";
  }

  /** Notes an unconfirmed end, and returns whether to ask for the leaders and their ends again. */
  shouldRetry(): boolean {
    const nowMs = this.#runtime.clock.monotonicMs();
    this.#firstSeenAtMs ??= nowMs;
    return !this.#isAccepted && nowMs - this.#firstSeenAtMs < FAILOVER_MS;
  }

  /** @throws MillraceError `UNCONFIRMED_END` for the first partition, unless the user accepts such ends */
  judge([first]: readonly TopicPartition[]): void {
    if (first !== undefined) {
      const problem = `the broker of ${first.topic}-${first.partition} cannot confirm that it is still the leader, so other brokers may have newer records`;
      this.judgeProblem(first, problem, "they are reachable");
    }
  }

  /** @throws MillraceError `UNCONFIRMED_END`, unless the user accepts such ends */
  judgeProblem({ partition, topic }: TopicPartition, problem: string, cure: string): void {
    const details = { topic, partition };
    if (!this.#isAccepted) {
      const remedy = `try again when ${cure}, or set onUnconfirmedEnd: "accept"`;
      throw new MillraceError("UNCONFIRMED_END", `${problem}; ${remedy}`, { details });
    }
    this.#runtime.logger.warn({ ...details, source: "broker" }, problem);
  }
}
