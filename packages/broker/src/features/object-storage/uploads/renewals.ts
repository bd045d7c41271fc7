// Bytes that have left a log must leave its copy too, or every later backup would keep them. Once
// in each period of `remote.storage.backup.retention.ms`, a copy catches up with compaction and trims.

import { roundsOf } from "@millrace/controller";
import type { Offset } from "@millrace/protocol";
import { crc32c, createTextEncoder } from "@millrace/runtime";
import type { Log } from "@millrace/storage";
import type { Partition } from "../../../partitions/partition.js";
import type { Renewal, UploadContext } from "./upload.js";

/** The log at its last renewal. A new leader does not know that, and assumes a change. */
interface Renewed {
  readonly leaderEpoch: number;
  readonly period: number;
  readonly swapCount: number | undefined;
  readonly startOffset: Offset;
}

type Context = Pick<UploadContext, "broker" | "scope">;

export class Renewals {
  readonly #last = new WeakMap<Log, Renewed>();

  /** Runs an upload, with the renewal that is due. */
  async upload(
    partition: Partition,
    { broker, scope }: Context,
    upload: (renewal: Renewal) => Promise<void>,
  ): Promise<void> {
    const { leaderEpoch, log, logStartOffset: startOffset } = partition;
    const retentionMs = broker.config["remote.storage.backup.retention.ms"];
    const nowMs = broker.runtime.clock.nowMs();
    const { completeMs } = roundsOf(broker.controller.image);
    const known = this.#last.get(log);
    const last: Renewed =
      known?.leaderEpoch === leaderEpoch
        ? known
        : {
            leaderEpoch,
            period: periodOf(log, completeMs < 0 ? nowMs : completeMs, retentionMs),
            swapCount: undefined,
            startOffset: 0,
          };
    this.#last.set(log, last);
    const period = periodOf(log, nowMs, retentionMs);
    const isDue = scope !== "backlog" && period !== last.period;
    const isCompacted = isDue && log.cleanedTo > 0 && log.swapCount !== last.swapCount;
    const swapCount = isCompacted ? log.swapCount : last.swapCount;
    await upload({ isCompacted, isTrimmed: isDue && startOffset !== last.startOffset });
    if (isDue) {
      this.#last.set(log, { leaderEpoch, period, swapCount, startOffset });
    }
  }
}

/** Each partition's periods begin at a time of their own, which spreads the uploads. */
function periodOf({ partition, topicId }: Log, timeMs: number, lengthMs: number): number {
  const shift = crc32c(createTextEncoder().encode(`${topicId} ${partition}`)) / 2 ** 32;
  return Math.floor(timeMs / Math.max(1, lengthMs) + shift);
}
