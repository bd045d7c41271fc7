// Warns of a job whose retry or postponement ends after retention may have deleted it.

import { pasteable } from "@millrace/protocol";
import type { QueueLink } from "./queue-link.js";
import type { Job } from "./queue-record.js";

/** An outage can make very many jobs wait, so a worker warns at most this often. */
const WARNING_INTERVAL_MS = 60_000;

export class LongWaits {
  readonly #link: QueueLink;
  #warnedAtMs = Number.NEGATIVE_INFINITY;

  constructor(link: QueueLink) {
    this.#link = link;
  }

  /** @param retentionMs the age at which the jobs' partition may delete them; -1 for none */
  check(waits: readonly { readonly job: Job; readonly delayMs: number }[], retentionMs = -1): void {
    const { client, name } = this.#link;
    if (retentionMs < 0 || this.#link.nowMs < this.#warnedAtMs + WARNING_INTERVAL_MS) {
      return;
    }
    const { clock, logger } = client.runtime;
    const nowMs = clock.nowMs();
    const ageOf = ({ record: { timestamp } }: Job): number =>
      timestamp < 0 ? 0 : Math.max(0, Math.round(nowMs - timestamp));
    const late = waits.find(
      ({ delayMs, job }) => delayMs > 0 && !job.isRemoved && ageOf(job) + delayMs > retentionMs,
    );
    if (late !== undefined) {
      const { delayMs, job } = late;
      const { offset, partition, topic } = job.record;
      const command = pasteable`millrace queues keep-unfinished ${name.groupId}`;
      this.#warnedAtMs = this.#link.nowMs;
      logger.warn(
        { topic, partition, offset, group: name.groupId, ageMs: ageOf(job), delayMs, retentionMs },
        `a job waits beyond its topic's retention.ms, which can delete it before its next attempt; give defineQueue the option keepUnfinished: true, or run ${command}`,
      );
    }
  }
}
