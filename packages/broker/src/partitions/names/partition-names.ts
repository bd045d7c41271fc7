// Decides whether a replica keeps a name index, and for which records (ADR 47):
// - all records, also the tiered ones, if the topic has `key.index`;
// - else all local records, if jobs, results or dead letters are looked up in the topic;
// - else those from the window of record ids on, if the topic has one;
// - else none.
// A look-up of other records indexes them on demand.

import type { BatchHeader, Offset } from "@millrace/protocol";
import { keyedRecordNames, recordNames } from "@millrace/protocol";
import { steadyTime } from "@millrace/runtime";
import type { Appended } from "@millrace/storage";
import { deduplicationSlackMs, type NameIndex } from "@millrace/storage";
import type { WholeLog } from "../whole-log.js";
import type { BatchNames } from "./batch-names.js";
import type { BrokerNames } from "./broker-names.js";
import { EarlierEnds } from "./earlier-ends.js";
import { KeyHeads } from "./key-heads.js";
import type { KeyPlacement } from "./key-placement.js";
import { TierBackfill } from "./tier-backfill.js";

/** A follower indexes once a second, and whenever it has stored this many offsets. */
const FOLLOW_OFFSETS = 1024;

interface IndexedPartition {
  readonly wholeLog: WholeLog;
  readonly highWatermark: Offset;
}

/** A batch with an earlier timestamp lies outside the window of record ids. */
export const windowStartMs = (nowMs: number, windowMs: number): number =>
  Math.max(0, nowMs - windowMs - deduplicationSlackMs(windowMs));

export class PartitionNames {
  readonly #partition: IndexedPartition;
  readonly #broker: BrokerNames;
  #index: NameIndex | undefined;
  #heads: KeyHeads | undefined;
  #earlierEnds: EarlierEnds | undefined;
  #backfill: TierBackfill | undefined;
  #expectsLookUps = false;
  /** The offset at which the window began, when the replica first saw this length of it. */
  #window: { readonly windowMs: number; from?: Offset } | undefined;
  #followedAt: Offset = 0;

  constructor(partition: IndexedPartition, broker: BrokerNames) {
    this.#partition = partition;
    this.#broker = broker;
  }

  get index(): NameIndex {
    this.#index ??= this.#open();
    return this.#index;
  }

  get heads(): KeyHeads {
    this.#heads ??= new KeyHeads(this.#broker.versions);
    return this.#heads;
  }

  get earlierEnds(): EarlierEnds {
    this.#earlierEnds ??= new EarlierEnds(this.#partition.wholeLog.local);
    return this.#earlierEnds;
  }

  /** Undefined unless the topic is tiered and has `key.index`. */
  get backfill(): TierBackfill | undefined {
    const { wholeLog } = this.#partition;
    const { config, state } = wholeLog.local;
    if (wholeLog.copy !== undefined && config.hasKeyIndex === true && state === "online") {
      this.#backfill ??= new TierBackfill(wholeLog, this.index, this.#broker);
    }
    return this.#backfill;
  }

  /** Undefined without `key.index`. */
  get keyPlacement(): KeyPlacement | undefined {
    const { config, partition, topic, topicId } = this.#partition.wholeLog.local;
    return config.hasKeyIndex === true
      ? {
          topic,
          partition,
          partitionCount: this.#broker.partitionCountOf(topicId),
          onMisplaced: this.#broker.reportMisplaced,
        }
      : undefined;
  }

  hashOf(name: Uint8Array, kind: number): number {
    return this.#broker.indexes.hash.of(name, kind);
  }

  /** Forgets the keys' versions, because the log or its leader epoch changes. */
  forgetVersions(): void {
    this.#heads?.reset();
  }

  /** Drops the index, because a change of `key.index` gives the records other names. */
  forgetNames(): void {
    this.forgetVersions();
    this.#index?.cutTo(0);
  }

  /** Makes this replica index all its records, and soon the others too. */
  expectLookUps(): void {
    if (!this.#expectsLookUps && !this.#broker.isInternal(this.#partition.wholeLog.local.topicId)) {
      this.#expectsLookUps = true;
      this.#follow();
    }
  }

  noteAppended(header: BatchHeader, outcome: Appended, names: BatchNames): void {
    const { baseOffset, lastOffset, logAppendTime } = outcome;
    const { sizeBytes } = header;
    const maxTimestamp = logAppendTime < 0 ? header.maxTimestamp : logAppendTime;
    this.#heads?.noteAppended(names);
    if (!names.isOutdated) {
      this.#index?.noteAppended({ baseOffset, lastOffset, maxTimestamp, sizeBytes }, names);
    }
    if (names.hasAliases) {
      this.expectLookUps();
    }
  }

  /** Runs once a second. */
  maintain(): void {
    if (this.#partition.wholeLog.local.config.hasKeyIndex === true) {
      this.earlierEnds.note(this.#broker.runtime.clock.nowMs(), this.#partition.highWatermark);
      this.backfill?.maintain();
    }
    if (this.#expectsLookUps) {
      this.#broker.flag(this.#partition.wholeLog.local.topicId);
    }
    this.#follow();
  }

  #follow(): void {
    const { local } = this.#partition.wholeLog;
    this.#followedAt = local.flushedOffset;
    const from = local.state === "online" ? this.#keptFrom() : undefined;
    if (from !== undefined) {
      void this.index.follow(from);
    }
  }

  #keptFrom(): Offset | undefined {
    const { local } = this.#partition.wholeLog;
    const { deduplicationWindowMs: windowMs = 0 } = local.config;
    if (local.config.hasKeyIndex || this.#expectsLookUps || this.#broker.isFlagged(local.topicId)) {
      return 0;
    }
    if (windowMs === 0) {
      this.#window = undefined;
    } else if (this.#window?.windowMs !== windowMs) {
      void this.#findWindow(windowMs);
    }
    return this.#window?.from;
  }

  async #findWindow(windowMs: number): Promise<void> {
    const window: { readonly windowMs: number; from?: Offset } = { windowMs };
    this.#window = window;
    // If the log cannot be read, the index meets that fault too, and reports it.
    window.from = await this.#partition.wholeLog.local
      .searchStart(this.#recentSinceMs())
      .catch(() => 0);
    this.#follow();
  }

  #recentSinceMs(): number {
    const { deduplicationWindowMs: windowMs = 0 } = this.#partition.wholeLog.local.config;
    return windowMs === 0 ? 0 : windowStartMs(steadyTime(this.#broker.runtime.clock), windowMs);
  }

  #open(): NameIndex {
    const { wholeLog } = this.#partition;
    const { local } = wholeLog;
    local.subscribe(() => {
      if (local.flushedOffset - this.#followedAt >= FOLLOW_OFFSETS) {
        this.#follow();
      }
    });
    return this.#broker.indexes.open(local, {
      get scheme() {
        return local.config.hasKeyIndex ? keyedRecordNames : recordNames;
      },
      startOffset: () => wholeLog.startOffset,
      committedOffset: () => this.#partition.highWatermark,
      recentSinceMs: () => this.#recentSinceMs(),
      epochAt: (offset) => wholeLog.epochAt(offset),
      read: (options) => wholeLog.read(options),
    });
  }
}
