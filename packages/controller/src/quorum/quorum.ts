// This broker's part in replicating the metadata log by Raft.
//
// The Raft algorithm itself (`@millrace/raft`) is a pure state machine: it takes one input, such as a
// message or the time, and returns what to do. This class is its driver. It queues the inputs, and
// carries out each output: it stores the vote, changes the log, sends messages and sets the timer.
// The broker that Raft makes the leader is the cluster's controller.
//
// The driver is in one of four states:
//
//   idle      No input is waiting.
//   stepping  `#run` feeds the waiting inputs to Raft, one after the other.
//   busy      An asynchronous change of the log is under way, such as a truncation or the installation
//             of a snapshot. Inputs wait.
//   broken    A step or a truncation has failed. Raft's memory may differ from the disk, so this broker takes no part
//             until it is restarted, and the other voters continue without it.
//
// Invariants:
//   1. A step's change of the log is complete before the next step begins, and that next step tells
//      Raft the log's new state. Raft therefore never decides on an outdated view of the log.
//   2. Raft is told that a vote is stored only after it is on disk. It sends nothing that depends on
//      the vote before that, so a restarted broker cannot vote twice in one term. A broker that has never had
//      another voter skips that write.
//   3. Entries are sent only if this broker still leads the term for which they were read.

import { batchHeaders, type LeaderEpoch, type NodeId, reasonOf } from "@millrace/protocol";
import {
  type BatchFacts,
  type FollowerProgress,
  type Input,
  type Outgoing,
  type Output,
  Raft,
  type RoleChange,
  type TermAndVote,
  type Voter,
} from "@millrace/raft";
import {
  type AbortSignalLike,
  afterInput,
  Budget,
  joined,
  type Logger,
  RETRY_PAUSE_MS,
  type ServerRuntime,
  type Timer,
} from "@millrace/runtime";
import type { OtherNodes, QuorumMessage } from "../cluster-metadata.js";
import type { MetadataStore } from "../log/metadata-store.js";
import { downloadSnapshot } from "./download.js";
import { storedVote } from "./stored-vote.js";
import { learnFromSuccessors } from "./successors.js";

const APPENDING = { operation: "replicating the metadata log" };
const STORING_VOTE = { operation: "storing the quorum vote" };
const FETCHING_SNAPSHOT = { operation: "fetching a metadata snapshot" };
/**
 * A cluster at rest should cost next to nothing, and a leader's silence is noticed after a second
 * at the earliest.
 */
const HEARTBEAT_MS = 200;
/** A voter that has been silent for this long is not counted on. */
export const VOTER_SILENCE_MS = 1_000;
/** The most bytes in one message, unless one batch is larger. A receiver applies it in one turn. */
const APPEND_BYTES_MAX = new Budget("raft.append.bytes", 256 * 1024);
/** A timer that is this late shows that the process stalled. */
const LATE_MS = 50;
const noBytes: Uint8Array = new Uint8Array(0);

export interface QuorumOptions {
  readonly runtime: Pick<ServerRuntime, "clock" | "random" | "stalls"> & {
    readonly logger: Logger;
  };
  readonly store: MetadataStore;
  readonly self: Voter;
  /** Undefined on a broker that is not part of a cluster. */
  readonly nodes: OtherNodes | undefined;
  readonly onRole: (change: RoleChange) => void;
  /** This node takes no part in the quorum any more. */
  readonly onFailed: (error: unknown) => void;
  readonly signal: AbortSignalLike;
}

interface Work {
  start(): void;
  refuse(reason: unknown): void;
}

interface Arrived {
  readonly input: Input;
  readonly bytes: Uint8Array;
}

export class Quorum {
  readonly #options: QuorumOptions;
  readonly #raft: Raft;
  /** The inputs that wait for their step. */
  readonly #arrived: Arrived[] = [];
  /** Other parts' changes of the log. Each runs when no input is waiting. */
  readonly #exclusiveWork: Work[] = [];
  readonly #stopListening: (() => void)[];
  /** The log has changed since Raft was last told its state. */
  #hasLogChanged = false;
  #toldEndOffset: number;
  #isStepping = false;
  /** The log is being changed. */
  #isBusy = false;
  #isBroken = false;
  #timer: Timer | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #wakeAtMs = Number.POSITIVE_INFINITY;
  /** Where to fetch a snapshot; undefined: none is needed. */
  #snapshotFrom: NodeId | undefined;
  #isFetchingSnapshot = false;
  #newestVote: TermAndVote | undefined;
  #lastAppend = { fromOffset: -1, atMs: 0 };

  constructor(options: QuorumOptions) {
    const { runtime, store, self, nodes } = options;
    this.#options = options;
    this.#toldEndOffset = store.log.logEndOffset;
    this.#raft = new Raft({
      self,
      stored: storedVote(store),
      log: store.state,
      random: runtime.random,
      nowMs: runtime.clock.monotonicMs(),
      heartbeatMs: HEARTBEAT_MS,
      skipsTerms: true,
    });
    this.#stopListening = [
      store.log.subscribe(() => this.logChanged(), { hearsWrites: true }),
      nodes?.onLost((peerLost) => this.#take({ peerLost })) ?? (() => undefined),
    ];
  }

  get isLeading(): boolean {
    return this.#raft.role === "leader" && !this.#isBroken;
  }

  get term(): LeaderEpoch {
    return this.#raft.term;
  }

  /** -1 while it is not known, and on a node that no leader counts on. */
  get leaderId(): NodeId {
    return this.#isBroken ? -1 : this.#raft.leaderId;
  }

  /** This node leads and hands over: what it decides now, its successor might lack. */
  get isResigning(): boolean {
    return this.#raft.isResigning;
  }

  /** The monotonic time of the last contact with another leader. */
  get leaderHeardAtMs(): number {
    return this.#raft.leaderHeardAtMs;
  }

  /** This node downloads a snapshot that a leader told it to fetch. */
  get isFetchingSnapshot(): boolean {
    return this.#isFetchingSnapshot;
  }

  /** While this node leads. */
  get progress(): readonly FollowerProgress[] {
    return this.#raft.followers;
  }

  /** Whether this node leads, but has had no response from a majority for a while. */
  get isMajoritySilent(): boolean {
    const { followers } = this.#raft;
    const sinceMs = this.#options.runtime.clock.monotonicMs() - VOTER_SILENCE_MS;
    const silent = followers.filter(({ lastHeardMs }) => lastHeardMs < sinceMs);
    return silent.length * 2 >= followers.length + 1;
  }

  /**
   * Resolves when this node takes part, with whether its disk is known to be an old copy.
   * @throws the signal's reason
   */
  async start(signal: AbortSignalLike): Promise<boolean> {
    const isOld = await this.exclusively(() => learnFromSuccessors(this.#options, signal));
    this.#take({ time: true });
    return isOld;
  }

  /** In words, why the voters cannot be changed to these now; undefined: append the record. */
  whyNotVoters(next: readonly Voter[]): string | undefined {
    return this.#raft.whyNotVoters(next);
  }

  receive({ from, fromUrl, to, message, batches }: QuorumMessage): void {
    if (fromUrl !== undefined) {
      this.#options.nodes?.learnAddress?.(from.nodeId, fromUrl);
    }
    const facts: BatchFacts[] = [];
    for (const { header } of batchHeaders(batches)) {
      const { baseOffset, lastOffset, leaderEpoch: epoch } = header;
      facts.push({ baseOffset, endOffset: lastOffset + 1, epoch });
    }
    this.#take({ from, to, message, batches: facts }, batches);
  }

  /** After each append, and whenever an offset of the log moved. */
  logChanged(): void {
    this.#hasLogChanged = true;
    this.#run();
  }

  /**
   * Runs work that changes the log by itself, between two steps.
   * @throws the signal's reason when that came first
   */
  exclusively<T>(work: () => Promise<T>): Promise<T> {
    const { signal } = this.#options;
    return new Promise((resolve, refuse) => {
      if (signal.aborted) {
        refuse(signal.reason);
        return;
      }
      this.#exclusiveWork.push({
        start: () => void this.#change(work).then(resolve, refuse),
        refuse,
      });
      this.#run();
    });
  }

  /** Lets another voter lead, because this node is about to stop. It does not stand again. */
  resign(): void {
    this.#take({ resign: true });
  }

  /** Lets another voter lead. This node goes on running, and may be elected again. */
  handOver(): void {
    this.#take({ handOver: true });
  }

  /** Stores what this node has promised so far, for the time when it is not alone any more. */
  async rememberVote(): Promise<void> {
    const { self, store } = this.#options;
    if (store.votes.state === undefined) {
      await store.votes.store({ term: this.#raft.term, votedFor: self });
    }
  }

  close(): void {
    for (const stop of this.#stopListening) {
      stop();
    }
    this.#timer?.cancel();
    for (const { refuse } of this.#exclusiveWork.splice(0)) {
      refuse(this.#options.signal.reason);
    }
  }

  #take(input: Input, bytes = noBytes): void {
    this.#arrived.push({ input, bytes });
    this.#run();
  }

  #run(): void {
    if (this.#isStepping) {
      return;
    }
    this.#isStepping = true;
    try {
      while (!this.#isBusy && !this.#isBroken && !this.#options.signal.aborted) {
        const next = this.#next();
        if (next !== undefined) {
          this.#step(next);
        } else if (this.#exclusiveWork.length > 0) {
          this.#exclusiveWork.shift()?.start();
        } else {
          break;
        }
      }
    } catch (error) {
      // The vote that this node has given may differ from the stored one, so it must not vote again.
      this.#withdraw(error);
    } finally {
      this.#isStepping = false;
    }
  }

  #withdraw(error: unknown): void {
    const reason = "this node takes no part any more: start it again";
    this.#options.runtime.logger.fatal({ error }, `metadata quorum: ${reason}`);
    this.#isBroken = true;
    this.#options.onRole({ role: "follower", term: this.term, leaderId: -1, reason });
    this.#options.onFailed(error);
  }

  #next(): Arrived | undefined {
    const { store } = this.#options;
    // The log reports a leader's own append only when it is written, which a slow disk delays.
    if (this.#hasLogChanged || store.log.logEndOffset !== this.#toldEndOffset) {
      this.#hasLogChanged = false;
      this.#toldEndOffset = store.log.logEndOffset;
      return { input: { log: store.state }, bytes: noBytes };
    }
    return this.#arrived.shift();
  }

  #step({ input, bytes }: Arrived): void {
    const { runtime, store, onRole } = this.#options;
    const nowMs = runtime.clock.monotonicMs();
    const output = this.#raft.step(input, nowMs);
    if (output.store !== undefined) {
      void this.#store(output.store);
    }
    this.#changeLog(output, bytes);
    store.commitTo(output.committedOffset);
    if (output.alarm !== undefined) {
      runtime.logger.error({}, output.alarm);
    }
    if (output.role !== undefined) {
      onRole(output.role);
    }
    for (const outgoing of output.send) {
      this.#send(outgoing);
    }
    this.#snapshotFrom = output.snapshotFrom;
    if (output.snapshotFrom !== undefined && !this.#isFetchingSnapshot) {
      void this.#fetchSnapshot();
    }
    this.#wakeAtMs = output.wakeAtMs;
    this.#setTimer(nowMs);
  }

  #changeLog({ truncateTo, appendFrom, install }: Output, bytes: Uint8Array): void {
    const { runtime, store } = this.#options;
    const change = (work: () => Promise<void>): void => {
      this.#change(work).catch((error: unknown) =>
        runtime.logger.error({ error }, "the metadata log cannot be changed"),
      );
    };
    // A start treats a log that only this node voted on as committed.
    const isFirstOfOthers = appendFrom !== undefined && store.votes.state === undefined;
    if (install !== undefined) {
      change(() => store.install(install));
    } else if (truncateTo !== undefined || isFirstOfOthers) {
      change(async () => {
        if (isFirstOfOthers) {
          await store.votes.store({ term: this.#raft.term, votedFor: null });
        }
        await store.truncateTo(truncateTo ?? store.log.logEndOffset).catch((error: unknown) => {
          // Raft would take the entries that remain for its leader's, and confirm them.
          this.#withdraw(error);
          throw error;
        });
        this.#append(appendFrom, bytes);
      });
    } else if (appendFrom !== undefined) {
      this.#appendUnlessRepeated(appendFrom, bytes);
      this.#hasLogChanged = true;
    }
  }

  /**
   * The leader at once resends entries that a full disk has refused, which is a busy loop. Entries
   * that are left out here come again after its next heartbeat.
   */
  #appendUnlessRepeated(fromOffset: number, bytes: Uint8Array): void {
    const atMs = this.#options.runtime.clock.monotonicMs();
    const last = this.#lastAppend;
    if (fromOffset > last.fromOffset || atMs - last.atMs >= HEARTBEAT_MS) {
      this.#lastAppend = { fromOffset, atMs };
      this.#append(fromOffset, bytes);
    }
  }

  #append(fromOffset: number | undefined, bytes: Uint8Array): void {
    const { runtime, store } = this.#options;
    for (const { position, header } of batchHeaders(bytes)) {
      if (fromOffset !== undefined && header.baseOffset >= fromOffset) {
        try {
          store.appendFetched(bytes.subarray(position));
          runtime.stalls?.resolved(APPENDING);
        } catch (error) {
          runtime.stalls?.retrying(APPENDING, error);
          // The leader sends it again.
          runtime.logger.warn({ reason: reasonOf(error) }, "records of the metadata are not taken");
        }
        return;
      }
    }
  }

  /** Runs an asynchronous change of the log, and holds back all steps until it has ended. */
  async #change<T>(work: () => Promise<T>): Promise<T> {
    this.#isBusy = true;
    try {
      return await work();
    } finally {
      this.#isBusy = false;
      this.logChanged();
    }
  }

  /**
   * Stores the term and the vote. A failed write is repeated, because Raft waits for it. It is given
   * up when a newer vote exists, which it must not overwrite.
   */
  async #store(state: TermAndVote): Promise<void> {
    const { runtime, signal, store } = this.#options;
    this.#newestVote = state;
    let isLogged = false;
    while (!store.isAlone) {
      try {
        await store.votes.store(state);
        runtime.stalls?.resolved(STORING_VOTE);
        break;
      } catch (error) {
        runtime.stalls?.retrying(STORING_VOTE, error);
        if (!isLogged) {
          isLogged = true;
          runtime.logger.error({ error }, "this node's vote cannot be stored: it takes no part");
        }
        await runtime.clock.sleep(RETRY_PAUSE_MS, signal).catch(() => undefined);
        if (signal.aborted || this.#newestVote !== state) {
          return;
        }
      }
    }
    this.#take({ stored: state });
  }

  #send({ to, message }: Outgoing): void {
    const { nodes, self: from, store } = this.#options;
    if (message.kind !== "append" || message.fromOffset === message.toOffset) {
      nodes?.send({ from, to, message, batches: noBytes });
      return;
    }
    const { fromOffset: offset, toOffset: endOffset, term } = message;
    const read = async (): Promise<void> => {
      const options = { offset, endOffset, maxBytes: APPEND_BYTES_MAX.limit, minOneBatch: true };
      const { chunks, release } = await store.log.read(options);
      const batches = joined(chunks);
      release?.();
      if (this.isLeading && this.term === term) {
        nodes?.send({ from, to, message, batches });
      }
    };
    read().catch((error: unknown) => {
      // The entries were deleted or truncated meanwhile. Raft learns that from the log's next state.
      this.#options.runtime.logger.debug({ reason: reasonOf(error) }, "entries are not there");
    });
  }

  async #fetchSnapshot(): Promise<void> {
    const { nodes, runtime, signal, store } = this.#options;
    this.#isFetchingSnapshot = true;
    while (this.#snapshotFrom !== undefined && nodes !== undefined && !signal.aborted) {
      try {
        const link = nodes.at(this.#snapshotFrom);
        const { snapshot } = await link.fetchMetadata(0, signal);
        if (snapshot !== undefined) {
          await store.snapshots.receive(snapshot, downloadSnapshot(link, snapshot, signal));
          this.#take({ fetched: snapshot });
          break;
        }
      } catch (error) {
        runtime.stalls?.retrying(FETCHING_SNAPSHOT, error);
      }
      await runtime.clock.sleep(RETRY_PAUSE_MS, signal).catch(() => undefined);
    }
    runtime.stalls?.resolved(FETCHING_SNAPSHOT);
    this.#isFetchingSnapshot = false;
  }

  /** Sets the single timer, but only if it would otherwise fire too late. */
  #setTimer(nowMs: number): void {
    const { clock } = this.#options.runtime;
    if (this.#wakeAtMs >= this.#timerAtMs) {
      return;
    }
    this.#timer?.cancel();
    this.#timerAtMs = this.#wakeAtMs;
    this.#timer = clock.setTimer(Math.max(0, this.#wakeAtMs - nowMs), () => {
      const firedAtMs = clock.monotonicMs();
      const isLate = firedAtMs - this.#timerAtMs > LATE_MS;
      this.#timerAtMs = Number.POSITIVE_INFINITY;
      if (isLate) {
        afterInput(clock, () => this.#wake());
      } else {
        this.#wake();
      }
    });
  }

  #wake(): void {
    const nowMs = this.#options.runtime.clock.monotonicMs();
    if (nowMs >= this.#wakeAtMs) {
      this.#take({ time: true });
    } else {
      this.#setTimer(nowMs);
    }
  }
}
