// Warns of records that are older than their topic's retention when they arrive. Kafka stores them,
// and so does Millrace, but the next retention pass may delete them.

import { looksLikeSeconds } from "@millrace/client-core";
import type { Clock, Logger } from "@millrace/runtime";
import type { Log } from "@millrace/storage";
import { RepeatedWarnings } from "../../util/repeated-warnings.js";

export class ExpiredBatches {
  readonly #warnings: RepeatedWarnings;
  readonly #logger: Logger;

  constructor(clock: Clock, logger: Logger) {
    this.#warnings = new RepeatedWarnings(clock);
    this.#logger = logger;
  }

  /**
   * Logs the warning about a batch, and returns it for the sender. Its text names no record.
   * @param oldestMs the batch's oldest timestamp; undefined if the broker replaces the timestamps
   */
  warningFor(
    { config, topic }: Log,
    oldestMs: number | undefined,
    nowMs: number,
  ): string | undefined {
    const { cleanupPolicy, retentionMs } = config;
    const expires = cleanupPolicy !== "compact" && retentionMs >= 0;
    if (!expires || oldestMs === undefined || nowMs - oldestMs <= retentionMs) {
      return undefined;
    }
    const remedy = looksLikeSeconds(oldestMs)
      ? "their timestamps look like seconds, so multiply them by 1000"
      : "check their timestamps and the sender's clock, or raise retention.ms";
    const reason = `records for ${topic} are older than its retention.ms (${retentionMs}) when they arrive, and can be deleted within minutes: ${remedy}`;
    const fields = { reason, topic, timestamp: oldestMs };
    this.#warnings.warn(this.#logger, fields, "stored records that have expired already");
    return reason;
  }
}
