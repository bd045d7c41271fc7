// Reports to health each led partition whose high watermark stays behind its log's end. It looks only
// at the offsets, so it also finds a cause that no other part of the broker has noticed.

import type { Offset } from "@millrace/protocol";
import type { Clock, Timer } from "@millrace/runtime";
import type { StallMonitor, Work } from "@millrace/runtime/internal";
import type { Log } from "@millrace/storage";
import type { ReplicaLeader } from "./replica-leader.js";

/** The second check that finds the same high watermark reports it, and the third makes it a stall. */
const CHECK_INTERVAL_MS = 4_000;

export interface WatermarkMonitorOptions {
  readonly clock: Clock;
  readonly stalls: StallMonitor | undefined;
}

export class WatermarkMonitor {
  readonly #options: WatermarkMonitorOptions;
  readonly #leaders = new Set<ReplicaLeader>();
  /** The logs that had uncommitted records at the last check, each with its high watermark then. */
  readonly #behind = new Map<Log, { readonly leader: ReplicaLeader; readonly offset: Offset }>();
  #timer: Timer | undefined;

  constructor(options: WatermarkMonitorOptions) {
    this.#options = options;
  }

  add(leader: ReplicaLeader): void {
    this.#leaders.add(leader);
    this.#timer ??= this.#scheduleCheck();
  }

  remove(leader: ReplicaLeader): void {
    this.#leaders.delete(leader);
    this.#resolve(leader.log);
  }

  /** Ends the log's stall if its high watermark has advanced. */
  moved(log: Log): void {
    const known = this.#behind.get(log);
    if (known !== undefined && known.leader.highWatermark > known.offset) {
      this.#resolve(log);
    }
  }

  close(): void {
    this.#timer?.cancel();
  }

  #scheduleCheck(): Timer {
    return this.#options.clock.setTimer(CHECK_INTERVAL_MS, () => this.#check());
  }

  #check(): void {
    for (const leader of this.#leaders) {
      const { highWatermark, log } = leader;
      if (highWatermark >= log.logEndOffset) {
        this.#resolve(log);
      } else if (this.#behind.has(log)) {
        this.#options.stalls?.retrying(workOf(log), describeStall(leader));
      } else {
        this.#behind.set(log, { leader, offset: highWatermark });
      }
    }
    this.#timer = this.#leaders.size > 0 ? this.#scheduleCheck() : undefined;
  }

  #resolve(log: Log): void {
    if (this.#behind.delete(log)) {
      this.#options.stalls?.resolved(workOf(log));
    }
  }
}

const workOf = ({ partition, topic }: Log): Work => ({
  operation: "committing records",
  subject: `${topic}-${partition}`,
});

function describeStall(leader: ReplicaLeader): string {
  const { flushedOffset, logEndOffset } = leader.log;
  const lagging = [...leader.lags()].filter(([, lag]) => lag > 0);
  return [
    `the high watermark stays at offset ${leader.highWatermark}, and the log ends at ${logEndOffset}`,
    ...(flushedOffset <= leader.highWatermark ? ["the leader has not synced the records"] : []),
    ...lagging.map(([nodeId]) => `broker ${nodeId} has not confirmed the records`),
    ...(leader.hasEnoughReplicas ? [] : ["fewer than min.insync.replicas are in sync"]),
  ].join("; ");
}
