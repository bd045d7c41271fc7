// Drops the entries of deleted topics, whenever they would be due. Their tombstones free the memory
// of every replica, and let compaction erase them.
//
// A restore reads the entries of its backup, and takes the later ones from here (restore/load-delayed.ts).
// So in a cluster with backups, an entry stays until the backups from before its arrival have expired.

import { readBarrier, roundsOf } from "@millrace/controller";
import type { Offset } from "@millrace/protocol";
import { Budget, deletionTime, RETRY_PAUSE_MS, type Timer } from "@millrace/runtime";
import type { SchedulerContext } from "../context.js";
import { tombstoneOfDropped } from "../log/delay-log.js";
import { type EntryHead, headOf, isDeliverable } from "../waiting/entry.js";
import type { SectionTally } from "../waiting/section.js";
import { selectRecords } from "../waiting/select-records.js";

const STEP_ENTRIES = new Budget("delay.drop.entries", 1_000);
/** The pause between two looks at entries that stay for a restore. */
const KEPT_PAUSE_MS = 60_000;

export class DeletedTopics {
  readonly #context: SchedulerContext;
  /** The sections without a topic, among the first `#checkedCount`. */
  #orphaned: SectionTally[] = [];
  #checkedCount = 0;
  #isDropping = false;
  /** Set between two passes. */
  #pause: Timer | undefined;
  /** The number of orphaned sections when the last pass began. */
  #passedCount = 0;

  constructor(context: SchedulerContext) {
    this.#context = context;
  }

  /** Call it after a change of the metadata. The index must be loaded. */
  checkAll(): void {
    [this.#orphaned, this.#checkedCount] = [[], 0];
    this.checkNew();
  }

  /** Call it after a read, because an entry can arrive after its topic's deletion. */
  checkNew(): void {
    const { sections } = this.#context.index;
    for (const section of sections.slice(this.#checkedCount)) {
      if (this.#isOrphaned(section)) {
        this.#orphaned.push(section);
      }
    }
    this.#checkedCount = sections.length;
    const isDue = this.#pause === undefined || this.#orphaned.length > this.#passedCount;
    if (!this.#isDropping && isDue && this.#hasWork) {
      void this.#run();
    }
  }

  stop(): void {
    this.#pause?.cancel();
    this.#pause = undefined;
  }

  get #hasWork(): boolean {
    const { log } = this.#context;
    return log.isLed && this.#orphaned.some(({ waitingCount }) => waitingCount > 0);
  }

  #isOrphaned({ topicId }: SectionTally): boolean {
    return !this.#context.services.controller.image.topicsById.has(topicId);
  }

  async #run(): Promise<void> {
    const { log, services } = this.#context;
    this.stop();
    this.#isDropping = true;
    this.#passedCount = this.#orphaned.length;
    const operation = "dropping a deleted topic's delayed records";
    const keepsSome = await log.retryWhileLed(operation, () => this.#dropAll());
    this.#isDropping = false;
    if (this.#hasWork) {
      // Other entries may be in a delivery or a cancellation, or have arrived meanwhile.
      const isIdle = keepsSome === true && this.#orphaned.length <= this.#passedCount;
      this.#pause = services.runtime.clock.setTimer(isIdle ? KEPT_PAUSE_MS : RETRY_PAUSE_MS, () => {
        this.#pause = undefined;
        this.checkNew();
      });
    }
  }

  /** Returns the time of arrival from which a backup may lack an entry. */
  #keptFromMs(): number {
    const { config, controller, runtime } = this.#context.services;
    return roundsOf(controller.image).completeMs < 0
      ? Number.POSITIVE_INFINITY
      : deletionTime(runtime.clock) - config["remote.storage.backup.retention.ms"];
  }

  /** Resolves to whether entries stay for a restore. */
  async #dropAll(): Promise<boolean> {
    const { index, log, services } = this.#context;
    // A topic that is missing here may also be newer than this broker's metadata.
    const missing = [...this.#orphaned];
    await readBarrier(services.controller);
    const deleted = new Set(missing.filter((section) => this.#isOrphaned(section)));
    const offsets = await selectRecords(this.#context, ({ offset, section }) =>
      deleted.has(index.sections[section - 1] as SectionTally) ? offset : undefined,
    );
    const keptFromMs = this.#keptFromMs();
    let keepsSome = false;
    // The offsets are in the order of arrival.
    for (let from = 0; from < offsets.length && !keepsSome; from += STEP_ENTRIES.limit) {
      const step = offsets.slice(from, from + STEP_ENTRIES.limit);
      const heads = await log.read(step, (it) => (it.timestamp < keptFromMs ? headOf(it) : null));
      const old = step.filter((offset) => heads.get(offset) !== null);
      keepsSome = old.length < step.length;
      await this.#drop(old, heads);
    }
    return keepsSome;
  }

  async #drop(
    offsets: readonly Offset[],
    heads: ReadonlyMap<Offset, EntryHead | null>,
  ): Promise<void> {
    const { counts, log, sectionAt } = this.#context;
    const reserved = offsets.filter((offset) => sectionAt(offset)?.reserve(offset) === true);
    const sections = reserved.map((offset) => sectionAt(offset));
    const entries = reserved.flatMap((offset) => heads.get(offset) ?? []);
    await log.writeAll(entries.map(tombstoneOfDropped));
    for (const [at, offset] of reserved.entries()) {
      sections[at]?.remove(offset);
    }
    counts.dropped += entries.filter(isDeliverable).length;
  }
}
