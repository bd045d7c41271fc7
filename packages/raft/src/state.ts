// A Raft node's state, and the transitions between its roles. `elections.ts` and `raft.ts` move it.
//
//   from       to         when
//   follower   candidate  No leader has been heard for an election timeout, or the leader hands over.
//   candidate  leader     A majority has voted for it. Its own vote counts once it is on disk.
//   candidate  follower   It hears the leader of its term.
//   leader     follower   No majority has responded for an election timeout, or it has resigned.
//   any        follower   It learns of a higher term.
//
// A candidate first asks for pre-votes, which change no term. It begins a term only if a majority
// would vote for it, so a node that was cut off does not depose a working leader when it returns.
// A hand-over skips that step.
//
// An entry is *committed* when no later leader can lack it. The leader concludes that when a majority
// of the voters has flushed an entry of the leader's own term. That commits all earlier entries too
// (leadership.ts). A follower learns it from the leader, as far as their logs match (following.ts).
//
// Invariants:
//   1. The term never falls, and a node votes for one candidate in a term. `Ballot` asserts both.
//   2. The caller's log has flushed <= written <= end. `Raft` asserts that for each state of the log.
//   3. A leader has every committed entry. `Raft` asserts that whenever it leads.
//   4. A follower never truncates a committed entry. `Following` throws if a leader asks for that.

import type { LeaderEpoch, NodeId, Offset } from "@millrace/protocol";
import { Ballot } from "./ballot.js";
import { Candidacy } from "./candidacy.js";
import { Following } from "./following.js";
import { Leadership } from "./leadership.js";
import { isSameVoter, mayStand, votersOf } from "./log-view.js";
import { Timing, type TimingOptions } from "./timing.js";
import type {
  LogState,
  Message,
  Outgoing,
  Output,
  Role,
  RoleChange,
  TermAndVote,
  Voter,
} from "./types.js";

export interface RaftOptions extends TimingOptions {
  readonly self: Voter;
  /** The last stored term and vote; term 0 and no vote on a new disk. */
  readonly stored: TermAndVote;
  readonly log: LogState;
  /** Monotonic. */
  readonly nowMs: number;
  /**
   * A candidate that has just started, or has been without a leader for long, skips some terms.
   * Voters on old copies of their disks could else repeat a term that an absent voter has entries
   * of, and no node would notice that those differ. Default false.
   */
  readonly skipsTerms?: boolean | undefined;
}

/** Longer than an ordinary election takes. */
const LONG_WITHOUT_LEADER_MS = 5_000;
/** A skip has between once and twice as many terms. It is drawn, because the lost terms may include one. */
const SKIPPED_TERMS = 200;

type Effects = { -readonly [Key in keyof Output]?: Output[Key] };

export class State {
  readonly self: Voter;
  readonly timing: Timing;
  readonly ballot: Ballot;
  readonly candidacy: Candidacy;
  /** The log as the caller has last described it. */
  log: LogState;
  /** All entries before it are committed. It never falls, and is learned again after a restart. */
  committedOffset: Offset = 0;
  nowMs: number;
  /** When a leader sends its next heartbeat, or another node tries to lead. */
  dueAtMs: number;
  isHeartbeatDue = false;
  /** This node is about to stop. */
  isLeaving = false;
  /**
   * A node that has handed over starts no election before this time, unless it has heard a successor.
   * Its log may be the longest, so it would otherwise win again, even with a failing disk.
   */
  holdsBackUntilMs = Number.NEGATIVE_INFINITY;
  /**
   * The end of the entries that this node's disk had and lost. Until it has that again, the node
   * has no say in elections.
   */
  owedOffset: Offset = 0;
  /** The leader whose snapshot this node must fetch, because that leader has deleted entries it lacks. */
  snapshotFrom: NodeId | undefined;
  /** The voters whose old disk an alarm has named, each with the offset that it once had. */
  readonly setBackVoters = new Map<NodeId, Offset>();
  /** The time of the last contact with any leader. */
  leaderHeardAtMs: number;
  /** The effects of the current step. */
  effects: Effects = {};
  outgoing: Outgoing[] = [];
  #role: Role = "follower";
  #following: Following | undefined;
  #leadership: Leadership | undefined;
  #reported: RoleChange | undefined;
  /** Undefined: no terms are skipped. */
  readonly #skips: TimingOptions["random"] | undefined;
  /** When this node last had a leader, or skipped terms. */
  #knewTermAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: RaftOptions) {
    this.self = options.self;
    this.timing = new Timing(options);
    this.ballot = new Ballot(options.stored);
    this.candidacy = new Candidacy(options.self);
    this.#skips = options.skipsTerms === true ? options.random : undefined;
    this.log = options.log;
    this.nowMs = options.nowMs;
    this.leaderHeardAtMs = options.nowMs;
    // The delay lets an existing leader make contact first. A node alone has no other to wait for.
    this.dueAtMs = options.nowMs + (this.isAlone ? 0 : this.timing.nextRoundMs());
  }

  get term(): LeaderEpoch {
    return this.ballot.term;
  }

  get role(): Role {
    return this.#role;
  }

  get leaderId(): NodeId {
    return this.#role === "leader" ? this.self.nodeId : (this.#following?.leaderId ?? -1);
  }

  /** While this node knows its leader. */
  get following(): Following | undefined {
    return this.#following;
  }

  /** While this node leads. */
  get leadership(): Leadership | undefined {
    return this.#leadership;
  }

  get isAlone(): boolean {
    const [first, ...others] = votersOf(this.log);
    return first !== undefined && others.length === 0 && isSameVoter(first, this.self);
  }

  get mayStand(): boolean {
    return mayStand(this.log, this.self, this.committedOffset);
  }

  get hasAllItHad(): boolean {
    return !this.ballot.hasLostLog && this.log.flushedOffset >= this.owedOffset;
  }

  get mayLead(): boolean {
    return this.mayStand && !this.isLeaving && this.hasAllItHad;
  }

  send(to: Voter, message: Message): void {
    this.outgoing.push({ to, message });
  }

  /** Chooses the term of this node's next candidacy. */
  nextTerm(): LeaderEpoch {
    const knowsTerm =
      this.leaderId !== -1 || this.nowMs - this.#knewTermAtMs < LONG_WITHOUT_LEADER_MS;
    if (this.#skips === undefined || knowsTerm || this.isAlone) {
      return this.term + 1;
    }
    this.#knewTermAtMs = this.nowMs;
    return this.term + SKIPPED_TERMS + this.#skips.below(SKIPPED_TERMS);
  }

  /** A term that others have begun. */
  beginTerm(term: LeaderEpoch, reason: string): void {
    this.ballot.begin(term, null);
    this.stepDown(reason);
  }

  stepDown(reason: string): void {
    // A vote that comes late must not make it lead the same term again.
    this.candidacy.clear();
    if (this.#leadership !== undefined) {
      this.waitForElection();
    }
    this.#become("follower", reason);
  }

  follow(leader: Voter): Following {
    if (this.#following !== undefined && isSameVoter(this.#following.leader, leader)) {
      return this.#following;
    }
    const following = new Following(this.term, leader, this.nowMs);
    this.timing.electionEnded();
    this.#become("follower", `node ${leader.nodeId} leads`, { following });
    return following;
  }

  stand(reason: string): void {
    this.waitForElection();
    this.#become("candidate", reason);
  }

  lead(reason: string): void {
    const leadership = new Leadership(this.term, this.self);
    leadership.follow(this.log, this.nowMs);
    this.timing.electionEnded();
    this.dueAtMs = this.nowMs + this.timing.heartbeatMs;
    this.#become("leader", reason, { leadership });
  }

  waitForElection(): void {
    this.dueAtMs = this.nowMs + this.timing.nextRoundMs();
  }

  #become(
    role: Role,
    reason: string,
    { following, leadership }: { following?: Following; leadership?: Leadership } = {},
  ): void {
    if (this.leaderId !== -1) {
      this.#knewTermAtMs = this.nowMs;
    }
    this.#role = role;
    this.#following = following;
    this.#leadership = leadership;
    this.snapshotFrom = undefined;
    const { term, leaderId } = this;
    const before = this.#reported;
    if (before?.role !== role || before.term !== term || before.leaderId !== leaderId) {
      this.#reported = { role, term, leaderId, reason };
      this.effects.role = this.#reported;
    }
  }
}
