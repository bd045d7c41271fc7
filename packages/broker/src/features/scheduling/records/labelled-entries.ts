// The upkeep of the entries with a label. A due one takes effect only after the log is read to its
// end and settled, so a cancellation that was committed in time always wins.

import type { Offset, TopicId } from "@millrace/protocol";
import { inParallel } from "../../../partitions/in-parallel.js";
import type { SchedulerContext } from "../context.js";
import { Names } from "../labels/names.js";
import { ReceiptChecks } from "../labels/receipt-checks.js";
import { Rounds, type Upkeep } from "../labels/rounds.js";
import { type ScheduledEnvelope, tombstoneOf } from "../log/schedule-log.js";
import { Schedules } from "../recurring/schedules.js";
import { Backlog } from "../waiting/backlog.js";
import { headOf, jobTokenIn } from "../waiting/entry.js";
import type { SectionContent } from "../waiting/section.js";

const ROUND_ENTRIES = 10_000;
const PARALLEL_RUNS = 64;

export class LabelledEntries implements Upkeep {
  readonly checks: ReceiptChecks;
  readonly names: Names;
  readonly rounds: Rounds;
  readonly schedules: Schedules;
  readonly #context: SchedulerContext;
  readonly #unsettled = new Backlog();
  readonly #due = new Backlog();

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
    return this.#hasAny(this.#unsettled) || this.#hasAny(this.#due);
  }

  /** The time of the oldest entry that is due and waits for a round; infinite for none. */
  get overdueSinceMs(): number {
    const { services, waiting } = this.#context;
    const oldest = this.#due.peek(services.controller.image, 1);
    return Math.min(...oldest.flatMap((offset) => waiting.get(offset)?.dueAtMs ?? []));
  }

  /** As `overdueSinceMs`, for one topic. */
  overdueSinceMsOf(topicId: TopicId): number {
    const offset = this.#due.firstOf(topicId);
    const entry = offset === undefined ? undefined : this.#context.waiting.get(offset);
    return entry?.dueAtMs ?? Number.POSITIVE_INFINITY;
  }

  add(topicId: TopicId, envelope: ScheduledEnvelope): void {
    const { key: envelopeKey, label, offset } = envelope;
    const jobToken = jobTokenIn(envelope.jobToken);
    if (this.names.add({ envelopeKey, jobToken, label, offset, topicId }) && label !== undefined) {
      this.#unsettled.add(topicId, offset);
    }
    this.schedules.add(topicId, envelope);
  }

  addDue(topicId: TopicId, offset: Offset): void {
    this.#due.add(topicId, offset);
  }

  remove(topicId: TopicId, offset: Offset): void {
    this.#unsettled.delete(topicId, offset);
    this.#due.delete(topicId, offset);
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
    const due = this.#due.peek(image, ROUND_ENTRIES);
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

  /** The topic has admitted these records, which may have become due during their checks. */
  #endChecks(offsets: readonly Offset[]): void {
    const { sectionAt, services, waiting } = this.#context;
    for (const offset of offsets) {
      this.checks.delete(offset);
      const [section, record] = [sectionAt(offset), waiting.get(offset)];
      if (section && record && record.dueAtMs <= services.runtime.clock.nowMs()) {
        this.#due.add(section.topicId, offset);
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
    const run = async (offset: Offset): Promise<void> => {
      if (await this.schedules.run(offset)) {
        this.#strike(this.#due, [offset]);
      }
    };
    await inParallel(schedules, run, PARALLEL_RUNS);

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
