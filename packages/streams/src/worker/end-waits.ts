// Waits until a task has processed an input up to its present end, and names a table that keeps
// the task from getting there.

import { type ClusterClient, throwIfAborted } from "@millrace/client-core";
import { reasonOf, type TopicPartition } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { TaskInput } from "../task/task-input.js";
import type { Warnings } from "../task/warnings.js";
import type { Layout } from "../topology/layout.js";
import type { Isolation, PartitionEnds } from "./partition-ends.js";

/** A wait of this length is examined, and its cause is reported. */
const PATIENCE_MS = 5_000;
const RETRY_MS = 250;
const EFFECT = "so the records that are joined with this table wait";

export interface EndWaitsOptions {
  readonly client: ClusterClient;
  readonly ends: PartitionEnds;
  readonly layout: Layout;
  readonly warnings: Warnings;
  readonly partition: number;
  /** Aborts when the task closes. */
  readonly signal: AbortSignalLike;
  /** Runs when a wait for the task's progress begins. */
  onWaiting(): void;
}

export class EndWaits {
  readonly #options: EndWaitsOptions;
  /** Each ends its wait if that is over. */
  readonly #checks = new Set<() => void>();

  constructor(options: EndWaitsOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#checks.size === 0;
  }

  /** Call it after the task's positions have moved, and after it has closed. */
  check(): void {
    for (const check of this.#checks) {
      check();
    }
  }

  /** Resolves when the tables have all rows that were stored before the call, and no deleted one. */
  async untilCurrent(tables: readonly TaskInput[], isolation: Isolation): Promise<void> {
    await Promise.all(tables.map((table) => this.#reach(table, isolation, () => !table.isStale)));
  }

  /** Resolves when the task has processed the records that the inputs had before the call. */
  async untilRead(inputs: readonly TaskInput[]): Promise<void> {
    await Promise.all(inputs.map((input) => this.#reach(input, "uncommitted", () => true)));
  }

  async #reach(input: TaskInput, isolation: Isolation, isReady: () => boolean): Promise<void> {
    const { layout, partition, warnings } = this.#options;
    const { copiesTable, topic } = input.definition;
    const places =
      copiesTable === undefined
        ? [{ topic, partition }]
        : Array.from({ length: layout.partitions.get(copiesTable) as number }, (_, index) => ({
            topic: copiesTable,
            partition: index,
          }));
    const endsBy = (level: Isolation): Promise<number[]> =>
      Promise.all(places.map((place) => this.#endOf(place, level, input.isTable)));
    const blocked = new Set<string>();
    try {
      let ends = await endsBy(isolation);
      while (!(await this.#until(() => input.hasRead(ends) && isReady()))) {
        const [present, stable] = await Promise.all([endsBy(isolation), endsBy("committed")]);
        // A log that has lost records may never reach its former end.
        ends = ends.map((end, index) => Math.min(end, present[index] as number));
        for (const [index, place] of places.entries()) {
          const [name, offset] = [`${place.topic}-${place.partition}`, stable[index] as number];
          const subject = `transaction in ${name}`;
          if (input.isTable && offset < (ends[index] as number)) {
            blocked.add(subject);
            const text = `${name} is behind an open transaction from offset ${offset} on, ${EFFECT}; \`millrace transactions list\` shows it`;
            warnings.addUrgent(subject, text);
          } else if (blocked.delete(subject)) {
            warnings.delete(subject);
          }
        }
      }
    } finally {
      for (const subject of blocked) {
        warnings.delete(subject);
      }
    }
  }

  /** Resolves with false if the condition does not hold within `PATIENCE_MS`. */
  async #until(isOver: () => boolean): Promise<boolean> {
    const { client, onWaiting, signal } = this.#options;
    if (!isOver() && !signal.aborted) {
      await new Promise<void>((resolve) => {
        const end = (): void => {
          timer.cancel();
          this.#checks.delete(check);
          resolve();
        };
        const check = (): void => (signal.aborted || isOver() ? end() : undefined);
        const timer = client.runtime.clock.setTimer(PATIENCE_MS, end);
        this.#checks.add(check);
        onWaiting();
      });
    }
    throwIfAborted(signal);
    return isOver();
  }

  /** Outlasts every error. The consumer ends the run for those that are final. */
  async #endOf(place: TopicPartition, isolation: Isolation, isTable: boolean): Promise<number> {
    const { client, ends, signal, warnings } = this.#options;
    const { clock } = client.runtime;
    const name = `${place.topic}-${place.partition}`;
    let reason = "its leader does not respond";
    let isReported = false;
    const timer = clock.setTimer(PATIENCE_MS, () => {
      isReported = isTable && !signal.aborted;
      if (isReported) {
        const text = `${name} is offline (${reason}), ${EFFECT}; \`millrace cluster health\` shows the cause`;
        warnings.addUrgent(`leader of ${name}`, text);
      }
    });
    try {
      for (;;) {
        try {
          return await ends.of(place, isolation);
        } catch (error) {
          reason = reasonOf(error);
        }
        await clock.sleep(RETRY_MS, signal);
        await client.metadata.refresh([place.topic], { signal }).catch(() => undefined);
      }
    } finally {
      timer.cancel();
      if (isReported) {
        warnings.delete(`leader of ${name}`);
      }
    }
  }
}
