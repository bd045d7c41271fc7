// The consensus core of one node: inputs in, effects out, nothing waits. After "In Search of an
// Understandable Consensus Algorithm" (Ongaro, Ousterhout 2014) and Ongaro's thesis, with pre-vote,
// check-quorum and leadership transfer.
//
// The caller owes:
//
// 1. One step at a time, with a clock that never goes back. The first input is `{ time: true }`.
// 2. An output's log operations happen before the next step, and that step is `{ log }`. The core
//    never guesses what the disk did. Every other change of the log, and every move of its marks,
//    is followed by `{ log }`, too.
// 3. `store` is written in the order of the outputs, beside everything else. What depends on it is
//    sent by later outputs.
// 4. Batches of an `append` are read first. Then the message leaves only if this node still leads
//    in its term.
// 5. At `wakeAtMs`, messages that have already arrived are stepped before `{ time }`: a stalled
//    node must not mistake its own pause for its leader's silence. A `{ time }` that comes too
//    early does no harm.
// 6. A leader begins its term with a batch of its own. Nothing is committed before that is. While
//    it is resigning it appends nothing more: its successor must have everything.
// 7. A node whose term or vote is damaged or gone starts with another directory id. One whose log
//    is damaged may begin with an empty one, if the disk first has a term above all that it knew,
//    with `hasLostLog`.
// 8. While `leaderId` is -1, no leader sends entries: the caller fetches committed ones, and cuts
//    what conflicts with them. It may also do so sooner, because a leader sends nothing more to a
//    voter that it removes.

import type { LeaderEpoch, NodeId, Offset } from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";
import { answerVote, askAround, count, hasStored, stand } from "./elections.js";
import type { AppendMessage, Following } from "./following.js";
import { epochBefore, isSameVoter, placeAt } from "./log-view.js";
import { type RaftOptions, State } from "./state.js";
import type {
  BatchFacts,
  FollowerProgress,
  Input,
  LogState,
  Message,
  Output,
  Role,
  SnapshotEnd,
  Voter,
} from "./types.js";
import { whyNotVoters } from "./voter-change.js";

type LeaderMessage = Extract<Message, { kind: "append" | "snapshot" | "timeoutNow" }>;

/** The other voters get the time of this many elections after a hand-over. */
const HELD_BACK_ELECTIONS = 3;

export class Raft {
  readonly #state: State;
  /** The log has to be changed before anything else happens. */
  #isLogDue = false;

  constructor(options: RaftOptions) {
    this.#state = new State(options);
    this.#hearOfLog(options.log);
  }

  get term(): LeaderEpoch {
    return this.#state.term;
  }

  get role(): Role {
    return this.#state.role;
  }

  /** -1: not known. */
  get leaderId(): NodeId {
    return this.#state.leaderId;
  }

  get committedOffset(): Offset {
    return this.#state.committedOffset;
  }

  /**
   * The time of the last contact with another leader, by the clock of `nowMs`; before that, the
   * start of this node.
   */
  get leaderHeardAtMs(): number {
    return this.#state.leaderHeardAtMs;
  }

  /**
   * This node looks for a successor, which must have everything: its caller appends nothing more.
   */
  get isResigning(): boolean {
    return this.#state.leadership?.isResigning ?? false;
  }

  /** The followers of a leader; otherwise empty. */
  get followers(): readonly FollowerProgress[] {
    const followers = this.#state.leadership?.followers ?? [];
    return followers.map(({ voter: { nodeId }, matchedOffset, lastHeardMs }) => ({
      nodeId,
      matchedOffset,
      lastHeardMs,
    }));
  }

  /** Why this node cannot make these the voters now, in words. Undefined: it may append them. */
  whyNotVoters(next: readonly Voter[]): string | undefined {
    const { leadership } = this.#state;
    return leadership === undefined || leadership.isResigning
      ? "this node does not lead"
      : whyNotVoters(next, this.#state);
  }

  step(input: Input, nowMs: number): Output {
    if (this.#isLogDue && !("log" in input)) {
      throw new Error("after an output that changes the log, the next input is the log");
    }
    const state = this.#state;
    state.nowMs = nowMs;
    state.effects = {};
    state.outgoing = [];
    if ("message" in input) {
      if (isSameVoter(input.to, state.self)) {
        this.#hear(input.from, input.message, input.batches ?? []);
      }
    } else if ("log" in input) {
      this.#hearOfLog(input.log);
    } else if ("stored" in input) {
      hasStored(state, input.stored);
    } else if ("fetched" in input) {
      this.#install(input.fetched);
    } else if ("peerLost" in input) {
      this.#lose(input.peerLost);
    } else if ("resign" in input) {
      state.isLeaving = true;
      this.#resign();
    } else if ("handOver" in input) {
      state.holdsBackUntilMs = nowMs + HELD_BACK_ELECTIONS * state.timing.electionMaxMs;
      this.#resign();
    } else {
      this.#timePasses();
    }
    return this.#settle();
  }

  /** Derives the consequences of the new state, whatever the input was. */
  #settle(): Output {
    const state = this.#state;
    const { effects, ballot } = state;
    this.#isLogDue = effects.appendFrom !== undefined || effects.install !== undefined;
    if (!this.#isLogDue) {
      this.#commit();
      this.#regainLog();
      this.#answerLeader();
      this.#push();
    }
    const store = ballot.takeUnstored();
    return {
      ...effects,
      ...(store !== undefined && { store }),
      ...(state.snapshotFrom !== undefined && { snapshotFrom: state.snapshotFrom }),
      committedOffset: state.committedOffset,
      send: ballot.release(state.outgoing),
      wakeAtMs: this.#wakeAtMs,
    };
  }

  /** A node that may not stand needs the time only to give up a silent leader. */
  get #wakeAtMs(): number {
    const { leadership, following, dueAtMs, mayStand } = this.#state;
    if (leadership?.followers.length === 0) {
      // A leader without followers has no heartbeat to send.
      return leadership.resignsAtMs;
    }
    return leadership !== undefined || following !== undefined || mayStand
      ? Math.min(dueAtMs, leadership?.resignsAtMs ?? dueAtMs)
      : Number.POSITIVE_INFINITY;
  }

  #hear(from: Voter, message: Message, batches: readonly BatchFacts[]): void {
    const state = this.#state;
    if (message.kind === "vote") {
      answerVote(state, from, message);
      return;
    }
    const isPromise = message.kind === "voteAnswer" && message.isPreVote && message.isGranted;
    if (message.term > state.term && !isPromise) {
      state.beginTerm(message.term, `node ${from.nodeId} is in term ${message.term}`);
    }
    if (message.kind === "voteAnswer") {
      count(state, from, message);
    } else if (message.kind === "appendAnswer") {
      if (message.term === state.term) {
        state.leadership?.answered(from, message, state.log);
      }
    } else if (message.term < state.term) {
      this.#refuseOldLeader(from);
    } else if (state.leadership === undefined) {
      this.#hearLeader(from, message, batches);
    }
  }

  #hearLeader(from: Voter, message: LeaderMessage, batches: readonly BatchFacts[]): void {
    const state = this.#state;
    const following = state.follow(from);
    state.holdsBackUntilMs = Number.NEGATIVE_INFINITY;
    if (message.kind === "timeoutNow") {
      if (state.mayLead) {
        stand(state, { reason: `node ${from.nodeId} hands over`, isTransfer: true });
      }
      return;
    }
    following.hear(message.sentAtMs, state.nowMs);
    state.leaderHeardAtMs = state.nowMs;
    state.dueAtMs = state.nowMs + state.timing.timeoutMs;
    if (message.kind === "snapshot") {
      state.snapshotFrom = from.nodeId;
      following.lacks(state.log, state.committedOffset);
    } else {
      state.snapshotFrom = undefined;
      this.#append(following, message, batches);
    }
  }

  #append(following: Following, message: AppendMessage, batches: readonly BatchFacts[]): void {
    const state = this.#state;
    const { acknowledgedOffset } = message;
    const { flushedOffset } = state.log;
    if (acknowledgedOffset > Math.max(flushedOffset, state.owedOffset)) {
      state.owedOffset = acknowledgedOffset;
      state.effects.alarm = `the disk of this node has lost entries of the metadata log: it had them up to offset ${acknowledgedOffset}, and now up to ${flushedOffset}. The leader sends them again. Until then this node has no say in elections.`;
    }
    Object.assign(state.effects, following.append(message, batches, state));
  }

  #answerLeader(): void {
    const { following, log } = this.#state;
    const answer = following?.answer(log);
    if (following !== undefined && answer !== undefined) {
      this.#state.send(following.leader, answer);
    }
  }

  /** Its term is over. The old leader learns that from the response. */
  #refuseOldLeader(to: Voter): void {
    const { term } = this.#state;
    const log = { endOffset: 0, epoch: -1 };
    const nothing = { isMatching: false, log, flushedOffset: 0, sentAtMs: 0 };
    this.#state.send(to, { kind: "appendAnswer", term, ...nothing });
  }

  /** The leader's process is gone: there is no silence to wait for. */
  #lose(nodeId: NodeId): void {
    const state = this.#state;
    if (state.following?.leaderId === nodeId) {
      state.dueAtMs = state.nowMs + state.timing.spreadMs;
      state.stepDown(`node ${nodeId} is gone`);
    }
  }

  #timePasses(): void {
    const state = this.#state;
    const { nowMs, leadership, following, timing } = state;
    const whyOver = leadership?.whyOver(state.log, nowMs, timing.electionMaxMs);
    if (whyOver !== undefined) {
      state.stepDown(whyOver);
    } else if (nowMs < state.dueAtMs) {
      return;
    } else if (leadership !== undefined) {
      state.dueAtMs = nowMs + timing.heartbeatMs;
      state.isHeartbeatDue = true;
    } else if (following === undefined) {
      askAround(state, "no leader is known");
    } else {
      const silenceMs = Math.round(nowMs - following.heardAtMs);
      askAround(state, `node ${following.leaderId} has been silent for ${silenceMs} ms`);
    }
  }

  #push(): void {
    const state = this.#state;
    state.outgoing.push(...(state.leadership?.messages(state) ?? []));
    state.isHeartbeatDue = false;
  }

  #resign(): void {
    const { leadership, nowMs, timing } = this.#state;
    if (leadership?.isResigning === false) {
      leadership.resign(nowMs, timing.electionMinMs);
      this.#state.isHeartbeatDue = true;
    }
  }

  #hearOfLog(log: LogState): void {
    const state = this.#state;
    const isOrdered = log.flushedOffset <= log.writtenOffset && log.writtenOffset <= log.endOffset;
    assertInvariant(isOrdered, "a log has flushed <= written <= end", log);
    this.#isLogDue = false;
    state.log = log;
    state.leadership?.follow(log, state.nowMs);
    const known = Math.min(log.committedOffset ?? log.startOffset, log.writtenOffset);
    state.committedOffset = Math.max(state.committedOffset, known);
    // The disk may have entries of a term before it has the term. A node alone may stand for the
    // term that its log has.
    const epoch = log.epochs.at(-1)?.epoch ?? -1;
    if (epoch > state.term + (state.isAlone ? 1 : 0)) {
      state.beginTerm(epoch, `the log has entries of term ${epoch}`);
    }
  }

  #commit(): void {
    const state = this.#state;
    const { leadership, following, log } = state;
    const reached = (leadership ?? following)?.committedOffset(log) ?? 0;
    state.committedOffset = Math.max(state.committedOffset, reached);
    const lacksEntries = leadership !== undefined && state.committedOffset > log.endOffset;
    assertInvariant(!lacksEntries, "a leader has every committed entry", log);
    if (leadership !== undefined && !state.mayStand) {
      this.#resign();
    }
  }

  /**
   * An entry of the leader's own term is committed, so everything is that earlier leaders had
   * confirmed. No leader of this term counts on what this node said before its log was lost: the
   * term is later than that.
   */
  #regainLog(): void {
    const { ballot, committedOffset, following, log, term } = this.#state;
    const isWhole =
      following !== undefined &&
      log.flushedOffset >= committedOffset &&
      epochBefore(log, committedOffset) === term;
    if (ballot.hasLostLog && isWhole) {
      ballot.regainLog();
    }
  }

  #install(snapshot: SnapshotEnd): void {
    const state = this.#state;
    const { endOffset, epoch } = snapshot;
    state.snapshotFrom = undefined;
    if (placeAt(state.log, endOffset).epoch === epoch) {
      // The log has it all, and now it is known to be committed: as far as a full disk cannot take
      // it back.
      const known = Math.min(endOffset, state.log.writtenOffset);
      state.committedOffset = Math.max(state.committedOffset, known);
    } else if (endOffset > state.committedOffset) {
      state.effects.install = snapshot;
    }
  }
}
