// A node around the core that owes what `raft.ts` asks for, over a disk in memory. When things
// happen is left to the test.

import type { NodeId, Offset } from "@millrace/protocol";
import type {
  Input,
  Message,
  Outgoing,
  Output,
  RoleChange,
  TermAndVote,
  TimingOptions,
  Voter,
} from "@millrace/raft";
import { Raft } from "@millrace/raft";
import type { Random } from "@millrace/runtime";
import { type ModelBatch, ModelLog, type ModelSnapshot, nextState } from "./model-log.js";

/** A message in flight, with the entries that were read for it. */
export interface Letter {
  readonly from: Voter;
  readonly to: Voter;
  readonly message: Message;
  readonly batches: readonly ModelBatch[];
}

export interface ModelNodeOptions {
  readonly self: Voter;
  /** Before there was any entry. */
  readonly voters: readonly Voter[];
  readonly random: Random;
  /** Default: as the core has it. */
  readonly timing?: Omit<TimingOptions, "random"> | undefined;
  /** Hears of everything that a step led to. */
  readonly onStep?: ((node: ModelNode, output: Output) => void) | undefined;
}

/** The state after the entries up to an offset. */
export interface Applied {
  readonly offset: Offset;
  readonly state: string;
}

export class ModelNode {
  readonly self: Voter;
  readonly log: ModelLog;
  /** The term and vote on the disk. */
  stored: TermAndVote = { term: 0, votedFor: null };
  /** The terms and votes that wait to be stored, oldest first. */
  unstored: readonly TermAndVote[] = [];
  /** Not read and not sent yet. */
  outbox: readonly Outgoing[] = [];
  raft: Raft | undefined;
  applied: Applied;
  snapshotFrom: NodeId | undefined;
  wakeAtMs = Number.POSITIVE_INFINITY;
  /** The power goes between the next truncation and what would follow it. */
  diesBeforeAppend = false;
  readonly #options: ModelNodeOptions;
  #fetched: ModelSnapshot | undefined;

  constructor(options: ModelNodeOptions) {
    this.#options = options;
    this.self = options.self;
    this.log = new ModelLog({ endOffset: 0, epoch: -1, voters: options.voters, state: "" });
    this.applied = { offset: 0, state: "" };
  }

  get nodeId(): NodeId {
    return this.self.nodeId;
  }

  start(nowMs: number): void {
    const { self, stored, log } = this;
    const { random, timing } = this.#options;
    const { endOffset, state } = log.snapshot;
    this.applied = { offset: endOffset, state };
    this.raft = new Raft({ self, stored, log: log.state, random, nowMs, ...timing });
    this.step({ time: true }, nowMs);
  }

  /** The process ends. The disk keeps the unflushed entries before the offset. */
  crash(keptOffset = this.log.flushedOffset): void {
    this.log.truncateTo(Math.max(this.log.flushedOffset, keptOffset));
    this.log.write();
    this.log.flush();
    this.raft = undefined;
    this.diesBeforeAppend = false;
    this.unstored = [];
    this.outbox = [];
    this.snapshotFrom = undefined;
    this.wakeAtMs = Number.POSITIVE_INFINITY;
  }

  step(input: Input, nowMs: number): void {
    const output = this.raft?.step(input, nowMs);
    if (output === undefined) {
      return;
    }
    this.unstored = output.store === undefined ? this.unstored : [...this.unstored, output.store];
    this.outbox = [...this.outbox, ...output.send];
    this.snapshotFrom = output.snapshotFrom;
    this.wakeAtMs = output.wakeAtMs;
    this.apply(output.committedOffset);
    this.#options.onStep?.(this, output);
    if (output.install !== undefined && this.#fetched !== undefined) {
      this.log.install(this.#fetched);
      this.applied = { offset: this.#fetched.endOffset, state: this.#fetched.state };
      this.logMoved(nowMs);
    }
    if (output.appendFrom !== undefined) {
      const batches = "batches" in input ? input.batches : [];
      this.#append(batches as readonly ModelBatch[], output);
      this.logMoved(nowMs);
    }
    this.#begin(output.role, nowMs);
  }

  receive({ from, to, message, batches }: Letter, nowMs: number): void {
    this.step({ from, to, message, batches }, nowMs);
  }

  logMoved(nowMs: number): void {
    this.step({ log: this.log.state }, nowMs);
  }

  /** The disk is done with the oldest term and vote that it was given. */
  store(nowMs: number): void {
    const [stored, ...others] = this.unstored;
    if (stored !== undefined) {
      this.unstored = others;
      this.stored = stored;
      this.step({ stored }, nowMs);
    }
  }

  /**
   * Everything before the offset is committed. Observers learn that from the node that they fetch
   * from.
   */
  apply(committedOffset: Offset): void {
    for (const batch of this.log.batches) {
      if (batch.endOffset > this.applied.offset && batch.endOffset <= committedOffset) {
        this.applied = { offset: batch.endOffset, state: nextState(this.applied.state, batch) };
      }
    }
  }

  /** As a leader: an entry. */
  propose(value: string, nowMs: number, voters?: readonly Voter[]): boolean {
    if (this.raft?.role !== "leader") {
      return false;
    }
    this.log.lead(this.raft.term, value, voters);
    this.logMoved(nowMs);
    return true;
  }

  /** A snapshot of the node that `snapshotFrom` names has arrived. */
  fetched(snapshot: ModelSnapshot, nowMs: number): void {
    const { endOffset, epoch } = snapshot;
    this.#fetched = snapshot;
    this.step({ fetched: { endOffset, epoch } }, nowMs);
  }

  /**
   * The next message to leave, with at most this many batches; undefined when there is none, or it
   * must not leave.
   */
  send(batchesMax = Number.POSITIVE_INFINITY): Letter | undefined {
    const [next, ...others] = this.outbox;
    this.outbox = others;
    if (next === undefined) {
      return undefined;
    }
    const { to, message } = next;
    const letter = { from: this.self, to, message, batches: [] };
    if (message.kind !== "append" || message.fromOffset === message.toOffset) {
      return letter;
    }
    const batches = this.log.read(message.fromOffset, message.toOffset, batchesMax);
    const isLeading = this.raft?.role === "leader" && this.raft.term === message.term;
    return isLeading ? { ...letter, batches } : undefined;
  }

  #append(batches: readonly ModelBatch[], { truncateTo, appendFrom = 0 }: Output): void {
    if (truncateTo !== undefined) {
      this.log.truncateTo(truncateTo);
    }
    if (this.diesBeforeAppend) {
      this.crash();
    } else {
      this.log.append(batches.filter(({ baseOffset }) => baseOffset >= appendFrom));
    }
  }

  /** A leader's first entry. */
  #begin(change: RoleChange | undefined, nowMs: number): void {
    if (change?.role === "leader") {
      this.propose(`leader ${this.nodeId}`, nowMs);
    }
  }
}
