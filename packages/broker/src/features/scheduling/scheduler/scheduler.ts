// Delivers the delayed records of one partition of `__millrace_scheduled`, on the broker that leads it.
//
// That partition's log is the only durable state. A delayed record is stored there inside an *envelope*,
// which names its target and its due time. When it has been delivered or cancelled, a tombstone for the
// envelope follows. Every replica keeps an *index* of the envelopes without a tombstone
// (replica/), ordered by due time. A timer hands each due record to the *spool* of its target partition
// (delivery/spool.ts), which appends it there. Spools fail separately, so one unavailable topic delays no
// other. An entry is *labelled* if it has a name: a record with an id, or a recurring schedule.
// Such an entry passes through `LabelledEntries` (records/) before it reaches its spool.
//
// That internal topic is the *delay log*. Its index is divided into *sections*
// (waiting/section.ts): the spools, and for each topic its recurring schedules and its *receipts*, which
// remember the ids of delivered records. The spools of a mirror's topic wait until it is promoted.
//
// Compaction removes tombstones after a day. A *checkpoint* therefore lists the envelopes that still
// wait, so that a replica which has missed a tombstone does not deliver its record again.
//
// A scheduler is created for one leadership, and has two stages:
//
//   loading  The index reads the last records of earlier leaders. Nothing is delivered.
//   loaded   The index has read up to the log's end at the start. It reads on as records arrive.
//
// Two invariants deliver each record once:
//   1. The index changes only by what the log has, or by this leader's own durable write.
//   2. Nothing is delivered while loading. An earlier leader may have begun a delivery, and only its
//      last records in the log show whether that delivery must be repeated or has finished.

import { MillraceError, type Offset, type TopicId, tokenOf } from "@millrace/protocol";
import type { Timer } from "@millrace/runtime";
import { Budget, jobClock, RETRY_PAUSE_MS, type Work } from "@millrace/runtime";
import { ClusterClock } from "../../../fitness/cluster-clock.js";
import type { Partition } from "../../../partitions/partition.js";
import type { PartitionName } from "../../../util/partition-map.js";
import type { SchedulerContext } from "../context.js";
import { DelayCopies } from "../copies/delay-copies.js";
import {
  type DelayCounts,
  type SchedulerServices,
  Spool,
  type SpoolContext,
} from "../delivery/spool.js";
import { DelayLog } from "../log/delay-log.js";
import { LabelledEntries } from "../records/labelled-entries.js";
import { Listing, type PageQuery } from "../records/listing.js";
import { type Preview, previewOf } from "../records/preview.js";
import { RecordRequests } from "../records/record-requests.js";
import { UniqueIds } from "../records/unique-ids.js";
import { ClockCheck } from "../recurring/clock-check.js";
import type { DelayIndex } from "../replica/delay-index.js";
import type { DelayReplica, IndexLeader } from "../replica/delay-replica.js";
import { type EntryHead, headOf, openEnvelope } from "../waiting/entry.js";
import { Section, type SectionTally } from "../waiting/section.js";
import { selectRecords } from "../waiting/select-records.js";
import type { DuePosition } from "../waiting/waiting-records.js";
import { CheckpointWriter } from "./checkpoint-writer.js";
import { DeletedTopics } from "./deleted-topics.js";
import { type DeliveryOrder, type OrderedScheduler, UNKNOWN_TIME } from "./delivery-order.js";

/** The wall clock may jump, so it is read at least this often while records wait. */
const LOOK_MS = 500;
/** Records that become due in one turn of the event loop. */
const STEP_RECORDS = new Budget("delay.step.records", 10_000);
/** The budget's name decides which seeds of the simulations shrink it. */
const RUNNING_SPOOLS_MAX = new Budget("delay.lanes", 32);
/** A spool that waits for its turn asks again this often, and after each delivery to its target. */
const TURN_POLL_MS = 20;
/** A request waits this long for an open transaction in the delay log. */
const READ_WAIT_MS = 4_000;

export class Scheduler implements OrderedScheduler, IndexLeader {
  readonly log: DelayLog;
  readonly copies: DelayCopies;
  readonly labelled: LabelledEntries;
  readonly records: RecordRequests;
  readonly unique: UniqueIds;
  readonly #services: SchedulerServices;
  readonly #context: SchedulerContext;
  readonly #clockCheck: ClockCheck;
  readonly #checkpoints: CheckpointWriter;
  readonly #deletedTopics: DeletedTopics;
  readonly #replica: DelayReplica;
  /** The log's end when this leadership began. */
  readonly #startEnd: Offset;
  readonly #listing: Listing<Preview>;
  /** Those of the index, as far as they have been needed. */
  readonly #sections: Section[] = [];
  /** The spools that have work and wait for their turn. */
  readonly #ready = new Set<Spool>();
  /** The spools that are delivering, or pausing after a failure. */
  readonly #busy = new Set<Spool>();
  /** The spools that wait for earlier records of other partitions (delivery-order.ts). */
  readonly #yielding = new Set<Spool>();
  readonly #order: DeliveryOrder;
  /** The spools that have work and wait for a promotion. */
  readonly #dormant = new Set<Spool>();
  /** The callbacks of the requests that wait for the index to read on. */
  readonly #readers = new Set<() => void>();
  /** Set when loading ends. The replica may begin another index after this leadership. */
  #loaded: DelayIndex | undefined;
  #runningCount = 0;
  #timer: Timer | undefined;
  #turnTimer: Timer | undefined;

  constructor(
    replica: DelayReplica,
    services: SchedulerServices,
    counts: DelayCounts,
    order: DeliveryOrder,
  ) {
    const { partition } = replica;
    const index = (): DelayIndex => this.#index;
    this.#replica = replica;
    this.#startEnd = partition.log.logEndOffset;
    this.#order = order;
    this.#services = services;
    this.log = new DelayLog(partition, services.runtime);
    const context: SchedulerContext = {
      counts,
      services,
      log: this.log,
      get index() {
        return index();
      },
      get waiting() {
        return index().waiting;
      },
      count: (topicId, outcome) => {
        counts[outcome === "differing_duplicate" ? "duplicate" : outcome] += 1;
        services.partitions.undelivered.add(topicId, outcome);
      },
      sectionAt: (offset) => this.#sectionAt(offset),
      spoolAt: (offset) => this.#spoolAt(offset),
      whenRead: () => this.#whenRead(),
      readEnd: () => index().progress.position,
      release: (offsets) => this.#release(offsets),
    };
    this.#context = context;
    this.labelled = new LabelledEntries(context);
    this.copies = new DelayCopies(context, this.labelled.names);
    this.records = new RecordRequests(context, this.labelled, this.copies);
    this.unique = new UniqueIds(context, this.labelled, this.records);
    this.#clockCheck = new ClockCheck(context, this.labelled.schedules);
    this.#checkpoints = new CheckpointWriter(context);
    this.#deletedTopics = new DeletedTopics(context);
    this.#listing = new Listing({
      clock: services.runtime.clock,
      log: this.log,
      get waiting() {
        return index().waiting;
      },
      previewOf: (envelope) => previewOf(services.controller.image, openEnvelope(envelope)),
    });
    replica.leader = this;
    void services.partitions.loads.during(partition, replica.follow());
  }

  get #index(): DelayIndex {
    return this.#loaded ?? this.#replica.index;
  }

  get isLed(): boolean {
    return this.log.isLed;
  }

  get partition(): Partition {
    return this.log.partition;
  }

  /** Whether the index and the spools know all that earlier leaders have written. */
  get isLoaded(): boolean {
    return this.#loaded !== undefined;
  }

  /** Empty while loading. */
  get sections(): readonly Section[] {
    const tallies = this.#loaded?.sections ?? [];
    while (this.#sections.length < tallies.length) {
      this.#sections.push(this.#newSection(tallies[this.#sections.length] as SectionTally));
    }
    return this.#sections;
  }

  get spools(): readonly Spool[] {
    return this.sections.filter((section) => section instanceof Spool);
  }

  /**
   * Resolves when the index has all committed records.
   * @throws MillraceError `OFFSET_NOT_AVAILABLE` while a new leader waits for an open transaction,
   *   or for its followers
   */
  async whenCurrent(): Promise<void> {
    await this.#replica.following;
    if (!this.isLoaded || !this.isLed) {
      throw new MillraceError("OFFSET_NOT_AVAILABLE", "the delay log is still loading; try again");
    }
  }

  /** Returns a page of the records of some spools, in the order of delivery. */
  list(spools: readonly Spool[], page: Omit<PageQuery, "isWanted">): Promise<Preview[]> {
    return this.#listing.page({ ...page, isWanted: this.#isAmong(spools) });
  }

  /** As `list` for one topic, but it reads no record. */
  positionsOf(topicId: TopicId, { after, limit }: Omit<PageQuery, "isWanted">): DuePosition[] {
    const spools = this.spools.filter((it) => it.topicId === topicId);
    return this.#index.waiting.list(this.#isAmong(spools), limit, after);
  }

  #isAmong(spools: readonly Spool[]): PageQuery["isWanted"] {
    const wanted = new Set(spools.map((it) => this.#index.findNumber(it.topicId, it.partition)));
    return (section) => wanted.has(section);
  }

  /** Returns the entries of all kinds that wait for a topic. */
  async headsFor(topicId: TopicId): Promise<EntryHead[]> {
    const offsets = await selectRecords(this.#context, ({ offset, section }) =>
      this.sections[section - 1]?.topicId === topicId ? offset : undefined,
    );
    return [...(await this.log.read(offsets, headOf)).values()];
  }

  /** Returns the tokens of the envelopes at these offsets. */
  async tokensAt(offsets: readonly Offset[]): Promise<string[]> {
    return [...(await this.log.read(offsets, ({ key }) => tokenOf(key as Uint8Array))).values()];
  }

  spoolOf({ partition, topicId }: PartitionName): Spool | undefined {
    const number = this.#loaded?.findNumber(topicId, partition);
    return number === undefined ? undefined : (this.sections[number - 1] as Spool);
  }

  unreleasedSinceMs(topicId: TopicId): number {
    return this.isLoaded
      ? Math.min(this.#index.waiting.nextDueAtMs, this.labelled.overdueSinceMsOf(topicId))
      : UNKNOWN_TIME;
  }

  resume(spool: Spool): void {
    if (this.#yielding.delete(spool)) {
      this.#ready.add(spool);
      this.#startSpools();
    }
  }

  /** Starts the spools whose topics were promoted, altered or deleted. */
  wake(): void {
    if (this.isLoaded) {
      this.labelled.wake();
      this.#deletedTopics.checkAll();
    }
    const { topicsById } = this.#services.controller.image;
    for (const spool of this.spools) {
      // A deleted topic's spool forgets its last delivery.
      if (spool.retryRefused() || (spool.last !== undefined && !topicsById.has(spool.topicId))) {
        this.#ready.add(spool);
      }
    }
    for (const spool of this.#dormant) {
      if (!spool.isDormant) {
        this.#dormant.delete(spool);
        this.#ready.add(spool);
      }
    }
    this.#startSpools();
  }

  stop(): void {
    this.log.close();
    this.#replica.resign(this);
    this.#tellReaders();
    this.labelled.schedules.stop();
    for (const { refused } of this.spools) {
      refused.takeUnless(undefined);
    }
    this.#listing.forget();
    this.#turnTimer?.cancel();
    this.#timer?.cancel();
    this.#checkpoints.stop();
    this.#deletedTopics.stop();
  }

  #sectionAt(offset: Offset): Section | undefined {
    const entry = this.#index.waiting.get(offset);
    return entry === undefined ? undefined : this.sections[entry.section - 1];
  }

  #spoolAt(offset: Offset): Spool | undefined {
    const section = this.#sectionAt(offset);
    return section instanceof Spool ? section : undefined;
  }

  #newSection(tally: SectionTally): Section {
    const context: SpoolContext = {
      ...this.#context,
      wake: () => this.wake(),
      notesOn: (entry) => this.labelled.names.cancelled.notesOnDelivery(entry),
      isUniqueRun: (offset) => this.#index.uniqueRuns.has(offset),
      remove: (offset) => this.#remove(tally.topicId, offset),
    };
    return typeof tally.key === "number"
      ? new Spool(tally, tally.key, context)
      : new Section(tally, context);
  }

  /** After the leadership, the index may serve the next scheduler, and learns of tombstones by reading. */
  #remove(topicId: TopicId, offset: Offset): void {
    if (this.isLed) {
      if (this.#index.waiting.get(offset)?.isLabelled === true) {
        this.labelled.remove(topicId, offset);
      }
      this.#replica.remove(offset);
    }
  }

  onRead(): void {
    this.#tellReaders();
    this.#deliverDue();
  }

  onCurrent(): void {
    if (this.isLed && !this.isLoaded) {
      this.#finishLoading();
    }
    if (this.isLoaded) {
      this.#checkpoints.plan();
    }
  }

  #whenRead(): Promise<void> {
    const { log } = this.partition;
    const { logEndOffset } = log;
    // A full disk rolls appends back.
    const isRead = (): boolean =>
      this.#context.readEnd() >= Math.min(logEndOffset, log.logEndOffset);
    if (isRead()) {
      return Promise.resolve();
    }
    return new Promise((resolve, reject) => {
      const end = (): void => {
        timer.cancel();
        this.#readers.delete(onProgress);
        if (isRead()) {
          resolve();
        } else {
          const message = "the delay log waits for an open transaction, or for its replicas";
          reject(new MillraceError("OFFSET_NOT_AVAILABLE", message));
        }
      };
      const onProgress = (): void => (isRead() || !this.isLed ? end() : undefined);
      const timer = this.#services.runtime.clock.setTimer(READ_WAIT_MS, end);
      this.#readers.add(onProgress);
    });
  }

  #tellReaders(): void {
    for (const onProgress of this.#readers) {
      onProgress();
    }
  }

  #finishLoading(): void {
    const { index, isOpened, partition } = this.#replica;
    // The high watermark may be behind a saved index, and a full disk rolls appends back.
    const readEnd = Math.min(index.progress.position, partition.lastStableOffset);
    if (!isOpened || readEnd < Math.min(this.#startEnd, partition.log.logEndOffset)) {
      return;
    }
    this.#loaded = index;
    index.waiting.putBack();
    index.observer = {
      unsettled: (topicId, offset) => this.labelled.addUnsettled(topicId, offset),
      finishing: (offset) => this.#sectionAt(offset)?.remove(offset),
    };
    for (const offset of [...index.shared.latecomers(), ...index.cancellations, ...index.notes]) {
      const section = this.#sectionAt(offset);
      if (section !== undefined) {
        this.labelled.addUnsettled(section.topicId, offset);
      }
    }
    for (const [number, { delivery }] of index.deliveries) {
      (this.sections[number - 1] as Spool).last = delivery;
    }
    const { topicsById } = this.#services.controller.image;
    for (const spool of this.spools) {
      if (spool.hasWork || !topicsById.has(spool.topicId)) {
        this.#ready.add(spool);
      }
    }
    this.#deliverDue();
  }

  /** Hands due records to their spools, and sets the timer for the next. */
  #deliverDue(): void {
    if (!this.isLoaded || !this.isLed) {
      return;
    }
    const { clock } = this.#services.runtime;
    // A clock that is ahead at the start or after a jump would deliver early, and with timestamps from the future.
    const nowMs = clock instanceof ClusterClock && clock.isUnchecked ? 0 : clock.nowMs();
    const due: Offset[] = [];
    this.#clockCheck.look();
    this.#deletedTopics.checkNew();
    for (let count = 0; count < STEP_RECORDS.limit; count++) {
      const record = this.#index.waiting.takeDue(nowMs) ?? this.#clockCheck.takeDue();
      if (record === undefined) {
        break;
      }
      if (record.isLabelled) {
        this.labelled.addDue(this.sections[record.section - 1] as Section, record.offset);
      } else {
        due.push(record.offset);
      }
    }
    this.#release(due);
    this.labelled.wake();
    this.#timer?.cancel();
    const waitMs = Math.max(0, this.#index.waiting.nextDueAtMs - nowMs);
    if (waitMs < Number.POSITIVE_INFINITY) {
      this.#timer = jobClock(clock).setTimer(Math.min(waitMs, LOOK_MS), () => this.#deliverDue());
    }
  }

  #release(offsets: readonly Offset[]): void {
    for (const offset of offsets) {
      const spool = this.#spoolAt(offset) as Spool;
      spool.addDue(offset);
      if (!this.#busy.has(spool)) {
        this.#ready.add(spool);
      }
    }
    this.#startSpools();
  }

  #startSpools(): void {
    for (const spool of this.#ready) {
      if (this.#runningCount >= RUNNING_SPOOLS_MAX.limit || !this.isLed) {
        return;
      }
      this.#ready.delete(spool);
      if (spool.isDormant) {
        // An old source's spool may have failed while its topic was blocked.
        this.#services.runtime.stalls?.resolved(this.#workOf(spool));
        this.#dormant.add(spool);
      } else if (!this.#busy.has(spool)) {
        this.#deliverInTurn(spool);
      }
    }
  }

  #deliverInTurn(spool: Spool): void {
    const untilMs = this.#order.limitOf(spool);
    if (untilMs !== undefined) {
      this.#yielding.delete(spool);
      void this.#deliver(spool, untilMs);
      return;
    }
    this.#yielding.add(spool);
    this.#turnTimer ??= this.#services.runtime.clock.setTimer(TURN_POLL_MS, () => {
      this.#turnTimer = undefined;
      for (const each of [...this.#yielding]) {
        this.resume(each);
      }
    });
  }

  #workOf({ partition, topicId }: Spool): Work {
    const topic = this.#services.controller.image.topicsById.get(topicId)?.name ?? topicId;
    return { operation: "delivering delayed records", subject: `${topic}-${partition}` };
  }

  async #deliver(spool: Spool, untilMs: number): Promise<void> {
    const { runtime } = this.#services;
    const work = this.#workOf(spool);
    this.#busy.add(spool);
    this.#runningCount += 1;
    try {
      await spool.deliver(untilMs).finally(() => {
        this.#runningCount -= 1;
      });
      runtime.stalls?.resolved(work);
      this.#order.delivered(spool);
    } catch (error) {
      if (!this.isLed) {
        return;
      }
      spool.isFailing = true;
      this.#order.failed(spool);
      runtime.stalls?.retrying(work, error);
      this.#startSpools();
      await runtime.clock.sleep(RETRY_PAUSE_MS);
    }
    this.#busy.delete(spool);
    if (spool.hasWork) {
      this.#ready.add(spool);
    }
    this.#startSpools();
  }
}
