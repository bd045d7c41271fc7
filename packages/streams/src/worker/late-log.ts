// Reports late records in the log and in `health()`: the first at once, and then a count each minute.

import { brokersNowMs, type ClusterClient } from "@millrace/client-core";
import { counted } from "@millrace/runtime";
import type { LateRecord } from "../task/task.js";
import type { Warnings } from "../task/warnings.js";

const INTERVAL_MS = 60_000;

interface Tally {
  last: LateRecord;
  count: number;
  mostBehindMs: number;
  /** The count in the last line of the log, and that line's monotonic time. */
  loggedCount: number;
  loggedAtMs: number;
}

export class LateLog {
  readonly #client: ClusterClient;
  readonly #application: string;
  readonly #warnings: Warnings;
  /** By store. */
  readonly #tallies = new Map<string, Tally>();

  constructor(client: ClusterClient, application: string, warnings: Warnings) {
    this.#client = client;
    this.#application = application;
    this.#warnings = warnings;
  }

  add(last: LateRecord): void {
    const { eventTime, store, timestamp } = last;
    let tally = this.#tallies.get(store);
    if (tally === undefined) {
      const loggedAtMs = Number.NEGATIVE_INFINITY;
      tally = { last, count: 0, mostBehindMs: 0, loggedCount: 0, loggedAtMs };
      this.#tallies.set(store, tally);
    }
    tally.last = last;
    tally.count++;
    tally.mostBehindMs = Math.max(tally.mostBehindMs, eventTime - timestamp);
    if (tally.count === 1) {
      this.report();
    }
  }

  /** Updates the warnings, and logs the counts that have been waiting for `intervalMs`. */
  report(intervalMs = INTERVAL_MS): void {
    const { clock, logger } = this.#client.runtime;
    for (const [store, tally] of this.#tallies) {
      if (tally.count === tally.loggedCount) {
        continue;
      }
      const text = this.#textOf(tally);
      this.#warnings.show(`late for ${store}`, text);
      if (clock.monotonicMs() - tally.loggedAtMs >= intervalMs) {
        const { count, last } = tally;
        const { eventTime, offset, partition, timestamp, topic } = last;
        const fields = { store, topic, partition, offset, behindMs: eventTime - timestamp, count };
        logger.warn({ application: this.#application, ...fields }, text);
        tally.loggedCount = count;
        tally.loggedAtMs = clock.monotonicMs();
      }
    }
  }

  #textOf({ count, last, mostBehindMs }: Tally): string {
    const { eventTime, keptIn, offset, partition, store, topic } = last;
    const aheadMs = eventTime - brokersNowMs(this.#client);
    const fate = keptIn === undefined ? "" : ` Those that were left out are in ${keptIn}.`;
    const remedy =
      aheadMs > 1_000
        ? `The event time is ${aheadMs} ms ahead of the brokers' clock: correct the sender's clock, or limit the result of the option timestamp`
        : `Raise graceMs${keptIn === undefined ? ", or keep such records with late(topic)" : ""}`;
    return `${counted(count, "record")} came too late for "${store}", up to ${mostBehindMs} ms behind the event time; the last at ${topic}-${partition}@${offset}.${fate} ${remedy}`;
  }
}
