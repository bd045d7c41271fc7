// Where a consumer stands in one partition. Pure data with the few rules that keep it consistent:
//
//   processedPosition <= position <= fetchOffset
//   done with            next to hand out  next to ask for
//
// `generation` changes whenever the consumer is sent elsewhere: what was fetched or handed out for
// an earlier one counts no more.

import { AbortSource, type CurrentLeader } from "@millrace/client-core";
import type { LeaderEpoch, MillraceError, Offset, TopicId } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { FetchHealth } from "./contact.js";
import { HeldResults } from "./held-results.js";
import { ReadBatches } from "./read-batches.js";
import { ReadEpochs } from "./read-epochs.js";
import { isLost, type KeptPosition, StartLookup, type StartPosition } from "./start-lookup.js";

/** Bytes of whole batches, back to back, as one response brought them. */
export interface FetchedChunk {
  readonly bytes: Uint8Array;
  /** Where the first batch begins that is not used up. */
  at: number;
  /** Behind the last batch that was opened: from here on the bytes count as buffered. */
  openTo: number;
  /** Once the position has reached this, that batch is used up. */
  openEndOffset: Offset;
}

/**
 * Why a group hands out nothing of a partition. `"starting"`: where to begin is being looked up and
 * committed. `"revoked"`: it goes to another member. `"lost"`: another member has it.
 * `"disconnected"`: another member may have it.
 */
export type HoldReason = "starting" | "revoked" | "lost" | "disconnected";

export class PartitionState {
  readonly topic: string;
  topicId: TopicId;
  readonly partition: number;
  /** The topic id and partition, as a map key. */
  key: string;
  leaderId = -1;
  leaderEpoch = -1;
  /** Names the history of the log that is read; empty until the metadata has come. */
  stamp = "";
  /** -1 until the first response. */
  highWatermark = -1;
  logStartOffset = -1;
  /** `pause()` was called. */
  isPausedByUser = false;
  /** True while a run takes in one of its batches. The next batch is delivered afterwards. */
  hasOpenBatch = false;
  /** undefined: nothing is held back. */
  heldBy: HoldReason | undefined;
  readonly #leaving = new AbortSource();
  generation = 0;
  /** Under way while the position is not known, or its leader does not have it. */
  lookup: StartLookup | undefined;
  position: Offset = -1;
  processedPosition: Offset = -1;
  /** The newest run of offsets without a record for the user, such as transaction markers. */
  #passed: { readonly from: Offset; readonly to: Offset } | undefined;
  fetchOffset: Offset = -1;
  /** The running loop gets no record at or beyond this offset. -1: its bound is not known yet. */
  stopOffset: Offset = Number.POSITIVE_INFINITY;
  /** The last end that a table has waited for. */
  knownEnd: Offset = -1;
  /** The leader epochs fetched since the last seek. */
  readonly epochs = new ReadEpochs();
  readonly batches = new ReadBatches();
  /** The epoch of the leader that has first confirmed the position. No record before it has a later one. */
  confirmedIn: LeaderEpoch | undefined;
  /** The position from which reading will begin, once its leader has checked it. */
  unchecked: KeptPosition | undefined;
  /**
   * The leader's log is another one from here on: it lost records that were fetched. undefined: it
   * did not.
   */
  truncatedTo: Offset | undefined;
  readonly chunks: FetchedChunk[] = [];
  bufferedBytes = 0;
  /** True when the last response cannot be split into batches. Fetching stops until a seek. */
  isUnreadable = false;
  /** With its leader, about this partition alone. */
  readonly contact = new FetchHealth();
  /** With the dead-letter topic: while it cannot be written, the partition waits. */
  readonly deadLetters = new FetchHealth();
  /** The uncommitted output of a transactional run. */
  readonly results = new HeldResults();
  restsUntilMs = 0;
  /** In a compacted topic, the reader has passed every tombstone that was written before this time. */
  upToDateAtMs: number | undefined;

  constructor(topic: string, topicId: TopicId, partition: number) {
    this.topic = topic;
    this.topicId = topicId;
    this.partition = partition;
    this.key = partitionKey(topicId, partition);
  }

  /** Nothing more is handed out. */
  get isPaused(): boolean {
    return this.isSuspended || this.isAtStop;
  }

  /** No handler starts, not even for a record that was handed out to a run. */
  get isSuspended(): boolean {
    return this.isPausedByUser || this.heldBy !== undefined;
  }

  get wantsRecords(): boolean {
    const { fetchOffset, isPaused, isStarted, isUnreadable, stopOffset } = this;
    return isStarted && !isPaused && !isUnreadable && fetchOffset < stopOffset;
  }

  /** The offset at which a fetch by keys must return even without a record; -1 for none. */
  get awaitedOffset(): Offset {
    const offset = Number.isFinite(this.stopOffset) ? this.stopOffset : this.knownEnd;
    return offset > this.fetchOffset ? offset : -1;
  }

  get isAtStop(): boolean {
    return this.position >= this.stopOffset;
  }

  /** The partition goes to another member of the group, or is there. */
  get isLeaving(): boolean {
    return this.heldBy === "revoked" || this.heldBy === "lost";
  }

  /** Aborts when the partition is taken away: for those who work on its records. */
  get signal(): AbortSignalLike {
    return this.#leaving.signal;
  }

  /** The partition is taken away. */
  leave(reason: MillraceError): void {
    this.#leaving.abort(reason);
  }

  get isStarted(): boolean {
    return this.lookup === undefined;
  }

  /**
   * Adopts the leader that a response named. Returns whether that is news: others may know less
   * than we do already.
   */
  follow({ leaderId, leaderEpoch }: CurrentLeader): boolean {
    const isKnown = leaderEpoch === this.leaderEpoch && leaderId === this.leaderId;
    if (isKnown || leaderEpoch < this.leaderEpoch) {
      return false;
    }
    if (this.leaderId < 0 && leaderId >= 0) {
      this.contact.succeeded();
    }
    this.leaderId = leaderId;
    this.leaderEpoch = leaderEpoch;
    return true;
  }

  /** Moves to `start`, as soon as its offset is known. */
  restart(start: StartPosition): void {
    if (typeof start === "string" || !("offset" in start)) {
      this.#drop();
      this.lookup = new StartLookup(start);
      return;
    }
    const { offset, topicId = this.topicId, leaderEpoch = -1, stamp } = start;
    this.arriveAt(offset);
    if (stamp) {
      this.unchecked = { offset, topicId, leaderEpoch, stamp };
      this.lookup = new StartLookup(this.unchecked);
      return;
    }
    this.epochs.add(leaderEpoch, offset - 1);
    if (topicId !== this.topicId) {
      this.lookup = new StartLookup({ lostOffset: offset, isOfEarlierTopic: true });
    }
  }

  arriveAt(offset: Offset): void {
    this.#drop();
    this.batches.forgetFrom(offset);
    this.lookup = undefined;
    this.position = offset;
    this.processedPosition = offset;
    this.#passed = undefined;
    this.fetchOffset = offset;
  }

  /** Returns a start at a fetched offset, with the epoch that shows a later loss. */
  startAt(offset: Offset): StartPosition {
    return { offset, leaderEpoch: this.epochs.before(offset) };
  }

  /** Returns a position that can be kept outside the consumer. */
  keptAt(offset: Offset): KeptPosition {
    const { confirmedIn = -1, epochs, topicId, unchecked } = this;
    const stamp = this.batches.stampAt(this.stamp, offset);
    const read = epochs.before(offset);
    return unchecked ?? { topicId, offset, leaderEpoch: read < 0 ? confirmedIn : read, stamp };
  }

  /** Forgets what was fetched beyond the position. */
  unfetch(): void {
    const { position: offset, processedPosition } = this;
    const passed = this.#passed;
    this.restart(this.startAt(offset));
    this.#passed = passed;
    this.processedPosition = processedPosition;
  }

  /** The leader does not have the position: where to go on has to be found out. */
  lose(): void {
    const { position: lostOffset, truncatedTo } = this;
    this.lookup = new StartLookup({ lostOffset, isOfEarlierTopic: false, truncatedTo });
  }

  /**
   * The topic was deleted and created again. The fetched records and the position belong to the old
   * topic.
   */
  recreated(topicId: TopicId): void {
    const { lookup, position } = this;
    this.#drop();
    this.batches.forgetFrom(0);
    this.topicId = topicId;
    this.key = partitionKey(topicId, this.partition);
    this.leaderId = -1;
    this.leaderEpoch = -1;
    const hasPosition = lookup === undefined || isLost(lookup.start);
    this.lookup = new StartLookup(
      hasPosition ? { lostOffset: position, isOfEarlierTopic: true } : lookup.start,
    );
  }

  /** Records below `offset` have been handed out. Never goes back. */
  handedOut(offset: Offset): void {
    if (offset > this.position) {
      this.position = offset;
    }
  }

  /**
   * No record lies between the position and `offset`. These offsets count as processed once the
   * records before them are, so a group that has read everything commits the log's end.
   */
  passTo(offset: Offset): void {
    if (offset > this.position) {
      const from = this.#passed?.to === this.position ? this.#passed.from : this.position;
      this.#passed = { from, to: offset };
      this.position = offset;
      this.processed(this.processedPosition);
    }
  }

  /** Passes over offsets that cannot be fetched. Their leader epochs are unknown. */
  skipTo(offset: Offset): void {
    this.fetchOffset = offset;
    this.epochs.clear();
    this.confirmedIn = undefined;
    this.handedOut(offset);
  }

  /** The user is done with all below `offset`. Never goes back. */
  processed(offset: Offset): void {
    const passed = this.#passed;
    const reached =
      passed !== undefined && offset >= passed.from ? Math.max(offset, passed.to) : offset;
    if (reached > this.processedPosition) {
      this.processedPosition = reached;
    }
  }

  #drop(): void {
    this.generation++;
    this.epochs.clear();
    this.confirmedIn = undefined;
    this.unchecked = undefined;
    this.truncatedTo = undefined;
    this.chunks.length = 0;
    this.bufferedBytes = 0;
    this.isUnreadable = false;
    this.hasOpenBatch = false;
    this.contact.succeeded();
    this.restsUntilMs = 0;
  }
}

export function partitionKey(topicId: TopicId, partition: number): string {
  return `${topicId}/${partition}`;
}
