// The upkeep of the entries with a label. A due one takes effect only after the log is read to its
// end and settled, so a cancellation that was committed in time always wins.

import type { Offset, TopicId } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import type { SchedulerContext } from "../context.js";
import { Names } from "../labels/names.js";
import { ReceiptChecks } from "../labels/receipt-checks.js";
import { Rounds, type Upkeep } from "../labels/rounds.js";
import { tombstoneOf } from "../log/delay-log.js";
import { Schedules } from "../recurring/schedules.js";
import { Backlog } from "../waiting/backlog.js";
import { headOf } from "../waiting/entry.js";
import type { Section, SectionContent } from "../waiting/section.js";

const ROUND_ENTRIES = 10_000;
/** Requests wait for a round, so it runs only this many schedules. */
const ROUND_SCHEDULES = new Budget("delay.round.schedules", 128);
const ROUND_SCHEDULE_BYTES = 8 * 1024 * 1024;

export class LabelledEntries implements Upkeep {
  readonly checks: ReceiptChecks;
  readonly names: Names;
  readonly rounds: Rounds;
  readonly schedules: Schedules;
  readonly #context: SchedulerContext;
  readonly #unsettled = new Backlog();
  /** Records and notes. */
  readonly #due = new Backlog();
  readonly #dueSchedules = new Backlog();

  constructor(context: SchedulerContext) {
    this.#context = context;
    this.checks = new ReceiptChecks(context, (topicId, offsets) => {
      for (const offset of offsets) {
        this.#unsettled.add(topicId, offset);
      }
      this.wake();
    });
    this.names = new Names(context, this.checks);
    this.rounds = new Rounds(context.services.runtime, context.log, this);
    this.schedules = new Schedules(context, this.names, this.rounds);
  }

  get hasWork(): boolean {
    return [this.#unsettled, this.#due, this.#dueSchedules].some((it) => this.#hasAny(it));
  }

  /** The time of the oldest entry that is due and waits for a round; infinite for none. */
  get overdueSinceMs(): number {
    const { image } = this.#context.services.controller;
    return this.#earliestOf([...this.#due.peek(image, 1), ...this.#dueSchedules.peek(image, 1)]);
  }

  /** As `overdueSinceMs`, for one topic. */
  overdueSinceMsOf(topicId: TopicId): number {
    return this.#earliestOf(
      [this.#due, this.#dueSchedules].flatMap((it) => it.firstOf(topicId) ?? []),
    );
  }

  #earliestOf(offsets: readonly Offset[]): number {
    return Math.min(
      ...offsets.flatMap((offset) => this.#context.waiting.get(offset)?.dueAtMs ?? []),
    );
  }

  addUnsettled(topicId: TopicId, offset: Offset): void {
    this.#unsettled.add(topicId, offset);
  }

  addDue({ content, topicId }: Section, offset: Offset): void {
    (content === "schedules" ? this.#dueSchedules : this.#due).add(topicId, offset);
  }

  /** The entry is about to leave the index. */
  remove(topicId: TopicId, offset: Offset): void {
    this.#unsettled.delete(topicId, offset);
    this.#due.delete(topicId, offset);
    this.#dueSchedules.delete(topicId, offset);
    this.checks.delete(offset);
    this.schedules.remove(offset);
  }

  wake(): void {
    if (this.hasWork) {
      this.rounds.start();
    }
  }

  /** Resolves when the index has no duplicates and no cancelled records. */
  async whenSettled(): Promise<void> {
    if (this.#hasAny(this.#unsettled)) {
      await this.rounds.read(() => undefined);
    }
  }

  async catchUp(): Promise<void> {
    const { services, whenRead } = this.#context;
    const { image } = services.controller;
    const due = [...this.#due.peek(image, ROUND_ENTRIES), ...this.#nextSchedules()];
    await whenRead();
    const unsettled = this.#unsettled.peek(image);
    const answered = unsettled.filter((offset) => this.checks.isInTopic(offset) !== undefined);
    const doubts = await this.names.settle(unsettled);
    this.#strike(this.#unsettled, unsettled);
    this.#endChecks(answered);
    void this.checks.ask(doubts);
    if (unsettled.length > 0) {
      await whenRead();
    }
    await this.#act(due);
  }

  /** Returns the schedules for one round. Topics share it, and take turns if it is too small for all. */
  #nextSchedules(): Offset[] {
    const { sectionAt, services, waiting } = this.#context;
    const { limit } = ROUND_SCHEDULES;
    const share = Math.ceil(limit / Math.max(1, this.#dueSchedules.topicCount));
    const chosen: Offset[] = [];
    let bytes = 0;
    for (const offset of this.#dueSchedules.peek(services.controller.image, share)) {
      this.#dueSchedules.moveBack(sectionAt(offset)?.topicId ?? "");
      bytes += waiting.get(offset)?.sizeBytes ?? 0;
      if (chosen.push(offset) === limit || bytes >= ROUND_SCHEDULE_BYTES) {
        break;
      }
    }
    return chosen;
  }

  /** The topic has admitted these records, which may have become due during their checks. */
  #endChecks(offsets: readonly Offset[]): void {
    const { sectionAt, services, waiting } = this.#context;
    for (const offset of offsets) {
      this.checks.delete(offset);
      const [section, record] = [sectionAt(offset), waiting.get(offset)];
      if (section && record && record.dueAtMs <= services.runtime.clock.nowMs()) {
        this.addDue(section, offset);
      }
    }
  }

  async #act(due: readonly Offset[]): Promise<void> {
    const { sectionAt, log, release, whenRead } = this.#context;
    const dueAmong = (content: SectionContent): Offset[] =>
      due.filter((offset) => sectionAt(offset)?.content === content);
    const records = dueAmong("records");
    this.#strike(this.#due, records);
    release(records.filter((offset) => !this.checks.has(offset)));

    const schedules = dueAmong("schedules");
    this.#strike(this.#dueSchedules, await this.schedules.run(schedules));

    const expired = await log.read(dueAmong("notes"), headOf);
    await log.writeAll(Array.from(expired.values(), tombstoneOf));
    for (const offset of dueAmong("notes")) {
      sectionAt(offset)?.remove(offset);
    }
    if (schedules.length > 0) {
      await whenRead();
    }
  }

  #hasAny(backlog: Backlog): boolean {
    return backlog.peek(this.#context.services.controller.image, 1).length > 0;
  }

  #strike(backlog: Backlog, offsets: readonly Offset[]): void {
    for (const offset of offsets) {
      backlog.delete(this.#context.sectionAt(offset)?.topicId ?? "", offset);
    }
  }
}
