// The partitions of internal topics whose state this broker is reading as their new leader. Their
// groups, transactions, schemas or delayed records wait until that has ended.

import type { Clock } from "@millrace/runtime";
import type { Partition } from "./partition.js";

/** Shorter loads are part of every change of leader, and health leaves them out. */
const SLOW_MS = 1_000;

interface Load {
  /** As `topic-partition`. */
  readonly name: string;
  readonly sinceMs: number;
  readonly isOfStart: boolean;
}

export class CoordinatorLoads {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #loads = new Set<Load>();
  #hasStarted = false;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** Counts the partition as loading until `reading` has settled. */
  async during(
    { partition, topic }: Pick<Partition, "partition" | "topic">,
    reading: Promise<void>,
  ): Promise<void> {
    const sinceMs = this.#clock.monotonicMs();
    const load = { name: `${topic}-${partition}`, sinceMs, isOfStart: !this.#hasStarted };
    this.#loads.add(load);
    try {
      await reading;
    } finally {
      this.#loads.delete(load);
    }
  }

  /** Later loads follow a failover or a move, which must not make this broker unready. */
  markStarted(): void {
    this.#hasStarted = true;
  }

  /** The number of unfinished loads that began with the broker's start. */
  get countOfStart(): number {
    return [...this.#loads].filter(({ isOfStart }) => isOfStart).length;
  }

  /** Returns the names of the partitions that have been loading for a second or longer. */
  slow(): string[] {
    const beforeMs = this.#clock.monotonicMs() - SLOW_MS;
    return [...this.#loads].flatMap(({ name, sinceMs }) => (sinceMs <= beforeMs ? name : []));
  }
}
