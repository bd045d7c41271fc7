// Reports to health each led partition whose high watermark stays behind its log's end. It looks only
// at the offsets, so it also finds a cause that no other part of the broker has noticed.

import type { Offset } from "@millrace/protocol";
import type { Clock, StallMonitor, Timer, Work } from "@millrace/runtime";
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
  /** The leaders that had uncommitted records at the last check, each with its high watermark then. */
  readonly #behind = new Map<ReplicaLeader, Offset>();
  /** An idle broker has no timer. */
  #timer: Timer | undefined;

  constructor(options: WatermarkMonitorOptions) {
    this.#options = options;
  }

  add(leader: ReplicaLeader): void {
    this.#leaders.add(leader);
    // The subscription ends with the leadership.
    leader.watch(() => this.consider(leader));
    this.consider(leader);
  }

  remove(leader: ReplicaLeader): void {
    this.#leaders.delete(leader);
    this.#resolve(leader);
  }

  /** Ends the stall of a high watermark that has moved, and schedules a check if it is behind. */
  consider(leader: ReplicaLeader): void {
    const isBehind = leader.highWatermark < leader.log.logEndOffset;
    if (!isBehind || this.#behind.get(leader) !== leader.highWatermark) {
      this.#resolve(leader);
    }
    if (isBehind && this.#timer === undefined && this.#leaders.has(leader)) {
      this.#timer = this.#options.clock.setTimer(CHECK_INTERVAL_MS, () => this.#check());
    }
  }

  close(): void {
    this.#leaders.clear();
    this.#timer?.cancel();
  }

  #check(): void {
    this.#timer = undefined;
    for (const leader of this.#leaders) {
      const { highWatermark, log } = leader;
      this.consider(leader);
      if (this.#behind.has(leader)) {
        this.#options.stalls?.retrying(workOf(log), describeStall(leader));
      } else if (highWatermark < log.logEndOffset) {
        this.#behind.set(leader, highWatermark);
      }
    }
  }

  #resolve(leader: ReplicaLeader): void {
    if (this.#behind.delete(leader)) {
      this.#options.stalls?.resolved(workOf(leader.log));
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
