// Writes a task's watermarks into its `keyBy` topics. A watermark ends each commit's records, and
// the checkpoint keeps the last one. A task that starts repeats that one as a link, so a reader
// notices if the topic has more or fewer of the task's commits than the changelog.

import type { TakenRecord } from "@millrace/client-producer";
import { topicsOf } from "../topology/graph.js";
import type { Layout } from "../topology/layout.js";
import type { Checkpoint } from "./checkpoint.js";
import { firstWatermark, idleIntervalMs, type Link, type Watermark } from "./event-time.js";
import type { Stage } from "./pipeline.js";

export interface WatermarkWriterOptions {
  readonly stages: readonly Stage[];
  readonly layout: Layout;
  readonly task: number;
  readonly idleMs: number;
  readonly checkpoint: Checkpoint | undefined;
  /** Returns the task's position in the table that a topic moves; undefined for other topics. */
  tableOffsetOf(topic: string): number | undefined;
}

interface Moment {
  readonly isSettled: boolean;
  readonly isTimeWanted: boolean;
  readonly nowMs: number;
}

export class WatermarkWriter {
  readonly #options: WatermarkWriterOptions;
  readonly #stages = new Map<string, Stage>();
  /** The last watermark of each topic; missing while it is unknown. */
  readonly #last: Map<string, Watermark>;
  readonly #links = new Map<string, Link>();
  /** The topics that have had a watermark since the task's start. */
  readonly #started = new Set<string>();

  constructor(options: WatermarkWriterOptions) {
    const { checkpoint, layout, stages, task } = options;
    this.#options = options;
    this.#last = new Map(checkpoint?.watermarks);
    for (const stage of stages) {
      const topic = stage.node.repartitionsTo;
      if (topic !== undefined && task < (layout.writers.get(topic) as number)) {
        this.#stages.set(topic, stage);
        if (checkpoint === undefined) {
          this.#last.set(topic, firstWatermark(task));
        }
      }
    }
    for (const [topic, watermark] of this.#last) {
      this.#links.set(topic, { ...watermark, repeats: "watermark" });
    }
  }

  get checkpoint(): NonNullable<Checkpoint["watermarks"]> {
    return [...this.#last];
  }

  /**
   * Links by event time, for a checkpoint without watermarks. The stages must have the checkpoint's
   * times. A stage with several inputs is left out, because its time depends on which were idle.
   */
  linkByTime(atMs: number): void {
    for (const [topic, { node, time }] of this.#stages) {
      if (!this.#links.has(topic) && topicsOf(node).length === 1) {
        const { task } = this.#options;
        this.#links.set(topic, { task, time, isIdle: false, atMs, repeats: "time" });
      }
    }
  }

  /**
   * Returns the records that go before and after those of a commit.
   * @param isSettled false while the stages' timers may still write older records
   * @param isTimeWanted false while no reader has a timer that waits for an idle task's time
   */
  enclose(
    hasRecords: (topic: string) => boolean,
    { isSettled, isTimeWanted, nowMs }: Moment,
  ): { readonly before: TakenRecord[]; readonly after: TakenRecord[] } {
    const { task } = this.#options;
    const before: TakenRecord[] = [];
    const after: TakenRecord[] = [];
    for (const [topic, stage] of this.#stages) {
      const last = this.#last.get(topic);
      const { time, isIdle } = isSettled ? stage : (last ?? firstWatermark(task));
      const offset = this.#options.tableOffsetOf(topic);
      // Its `atMs` tells a watermark from the one before.
      const watermark = {
        task,
        time,
        isIdle,
        atMs: nowMs === last?.atMs ? nowMs + 1 : nowMs,
        offset,
      };
      if (!(isSettled && this.#isNews(topic, watermark, isTimeWanted)) && !hasRecords(topic)) {
        continue;
      }
      const link = this.#links.get(topic);
      if (link !== undefined && !this.#started.has(topic)) {
        before.push(...this.#records(topic, link, nowMs));
      }
      after.push(...this.#records(topic, watermark, nowMs));
      this.#last.set(topic, watermark);
      this.#started.add(topic);
    }
    return { before, after };
  }

  #isNews(topic: string, watermark: Watermark, isTimeWanted: boolean): boolean {
    const last = this.#started.has(topic) ? this.#last.get(topic) : undefined;
    if (
      last === undefined ||
      last.isIdle !== watermark.isIdle ||
      last.offset !== watermark.offset
    ) {
      return true;
    }
    if (!watermark.isIdle) {
      return last.time !== watermark.time;
    }
    const isStale = Math.abs(watermark.atMs - last.atMs) >= idleIntervalMs(this.#options.idleMs);
    return isTimeWanted && (isStale || last.time !== watermark.time);
  }

  #records(topic: string, watermark: Watermark, timestamp: number): TakenRecord[] {
    const value = JSON.stringify(watermark);
    const length = this.#options.layout.partitions.get(topic) as number;
    return Array.from({ length }, (_, partition) => ({
      topic,
      partition,
      key: null,
      value,
      timestamp,
    }));
  }
}
