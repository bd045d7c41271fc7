// The shell of a group's member: one heartbeat is always under way, and its responses say what the
// consumer reads. Which partitions are whose is decided in member.ts.

import { AbortSource, Backoff } from "@millrace/client-core";
import { isMillraceError, MillraceError } from "@millrace/protocol";
import type { Timer } from "@millrace/runtime";
import { jobClock } from "@millrace/runtime";
import type { ClusterPort } from "../cluster-port.js";
import { FetchHealth } from "../partitions/contact.js";
import { asMillraceError } from "../partitions/partition-failure.js";
import type { CoordinatorLink } from "./coordinator-link.js";
import type { Member, MemberSettings, OwnedPartition } from "./member.js";
import type { Report } from "./wait-report.js";

/** A response that is this late will not come: the connection is dead. */
const LATE_MS = 5_000;
const STOOD_STILL =
  "this process stalled for longer than its session timeout, so other members may own its partitions; check for a handler that blocks the event loop";
/** After a run has failed, the next one may begin this much later without losing the partitions. */
const NEXT_READER_MS = 5_000;
const NOBODY_READS =
  "a run of this consumer has failed, and none has begun since: other members get its partitions until one begins; a consumer that is not needed any more should be closed";
/** For a word that is only needed if the coordinator is there. */
const SHORT_WAIT_MS = 1_000;

/**
 * One moment on both clocks: the monotonic clock may stop while a machine sleeps, and the wall
 * clock may be set.
 */
interface Times {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

export interface MembershipOptions {
  readonly client: ClusterPort;
  readonly link: CoordinatorLink;
  readonly member: Member;
  readonly retryBackoffMs: number;
  readonly retryBackoffMaxMs: number;
  /** Returns what the next heartbeat reports for the cluster's health. */
  report(nowMs: number): Report;
  /** The member has taken in a response. */
  onAnswer(): void;
  /** Read these from now on, from where the group is. */
  onGained(partitions: readonly OwnedPartition[]): void;
  /** Finish what is under way, commit, and call `release`. */
  onRevoked(partitions: readonly OwnedPartition[]): void;
  /** Others may have them already. */
  onLost(partitions: readonly OwnedPartition[]): void;
  /**
   * Others may have the partitions, because the coordinator or this process was silent: begin
   * nothing new until `onTrusted`.
   */
  onDoubt(): void;
  onTrusted(): void;
  /** The group does not take this member. */
  onFatal(error: MillraceError): void;
}

export class Membership {
  readonly contact = new FetchHealth();
  readonly #options: MembershipOptions;
  readonly #backoff: Backoff;
  #beat = new AbortSource();
  #doubtTimer: Timer | undefined;
  #isInDoubt = false;
  /** How long the coordinator waits for a member whose connection is lost. */
  #graceMs = 0;
  /**
   * Until then the partitions are this member's, if its connection stands. undefined: it has none.
   */
  #sessionEnd: Times | undefined;
  /** This process was awake shortly before. undefined: it does not matter yet. */
  #awakeUntil: Times | undefined;
  #awakeTimer: Timer | undefined;
  /** A heartbeat is under way. */
  #isAsking = false;
  #isClosed = false;
  #isRetired = false;
  #restTimer: Timer | undefined;
  /** The subscription to resume after a rest; undefined while the member is not resting. */
  #readsAgain: Pick<MemberSettings, "topics" | "pattern"> | undefined;
  #run: Promise<void> | undefined;

  constructor(options: MembershipOptions) {
    this.#options = options;
    this.#backoff = new Backoff({
      initialMs: options.retryBackoffMs,
      maxMs: options.retryBackoffMaxMs,
      random: options.client.runtime.random,
    });
  }

  /** Joins the group. */
  start(): void {
    this.#run ??= this.#beatUntilClosed();
  }

  /** Nothing of these partitions is under way any more, and what was processed is committed. */
  release(partitions: readonly OwnedPartition[]): void {
    for (const partition of partitions) {
      this.#options.member.released(partition);
    }
    this.tell();
  }

  /**
   * Call it before a record is begun. A suspended process may resume anywhere, with records at hand
   * and before it has read the coordinator's responses. Only the clock reveals it then.
   */
  checkSession(monotonicMs?: number): void {
    if (!this.#isInDoubt && this.#stoodStill(this.#times(monotonicMs))) {
      // The heartbeat that is under way was sent before.
      this.tell();
    }
  }

  /**
   * The consumer is closing: once the group does not know the member any more, it does not join
   * again.
   */
  retire(): void {
    this.#isRetired = true;
    this.#restTimer?.cancel();
  }

  /** Others get each partition as soon as no record of it is being worked on. */
  rest(): void {
    const { member } = this.#options;
    const { pattern, topics } = member.settings;
    this.#readsAgain ??= { pattern, topics };
    member.change({ pattern: null, topics: [] });
    this.tell();
  }

  /**
   * A run has failed. The member gives up its partitions unless another run or loop begins soon.
   */
  readerFailed(): void {
    const { client, member } = this.#options;
    const { clock, logger } = client.runtime;
    if (!this.#isRetired) {
      this.#restTimer = clock.setTimer(NEXT_READER_MS, () => {
        logger.warn({ group: member.groupId }, NOBODY_READS);
        this.rest();
      });
    }
  }

  /** A run or a loop begins. */
  readerCame(): void {
    this.#restTimer?.cancel();
    if (this.#readsAgain !== undefined && !this.#isRetired) {
      this.#options.member.change(this.#readsAgain);
      this.#readsAgain = undefined;
      this.tell();
    }
  }

  /** There is something that the coordinator should know at once. */
  tell(): void {
    this.#beat.abort("there is news");
  }

  /**
   * Leaves the group, so that others take over at once. `isRestarting`: a member with a name of its
   * own comes back, and its partitions wait for it. Never rejects.
   */
  async close(isRestarting: boolean): Promise<void> {
    this.#isClosed = true;
    this.#doubtTimer?.cancel();
    this.#awakeTimer?.cancel();
    const { link, member } = this.#options;
    // The coordinator may have it as a member by now, though the response will not be read.
    const isJoining = member.epoch === 0 && this.#isAsking && link.isFound;
    this.tell();
    await this.#run;
    if (member.epoch > 0 || isJoining) {
      const { groupId, memberId } = member;
      const members = [{ memberId, instanceId: null }];
      const timeoutMs = isJoining ? SHORT_WAIT_MS : LATE_MS;
      // Without a response the group notices by itself that the connection is gone.
      await link
        .request("leaveGroup", { groupId, members, isRestarting }, { timeoutMs })
        .catch(() => undefined);
    }
  }

  async #beatUntilClosed(): Promise<void> {
    const { clock } = this.#options.client.runtime;
    for (let failureCount = 0; !this.#isClosed;) {
      this.#beat = new AbortSource();
      try {
        // The response must not wait for news when it shall say that the partitions are still the
        // member's.
        await this.#once(failureCount > 0 || this.#isInDoubt);
        failureCount = 0;
      } catch (error) {
        if (this.#beat.signal.aborted) {
          continue;
        }
        const wasMember = this.#options.member.epoch > 0;
        if (!this.#survives(error)) {
          return;
        }
        if (wasMember && this.#options.member.epoch === 0) {
          // It joins again at once: a hidden browser tab has few timers.
          continue;
        }
        this.#doubtLater();
        await clock
          .sleep(this.#backoff.delayMs(failureCount++), this.#beat.signal)
          .catch(() => undefined);
      }
    }
  }

  async #once(isUrgent: boolean): Promise<void> {
    const { link, member, onAnswer, onGained, onLost, onRevoked } = this.#options;
    const sentAt = this.#times();
    const request = { ...member.heartbeat(isUrgent), ...this.#options.report(sentAt.monotonicMs) };
    const timeoutMs = request.maxWaitMs + LATE_MS;
    this.contact.asked(sentAt.monotonicMs + request.maxWaitMs);
    const { signal } = this.#beat;
    this.#isAsking = true;
    const answer = await link
      .request("consumerGroupHeartbeat", request, { timeoutMs, signal })
      .finally(() => {
        this.#isAsking = false;
      });
    this.contact.succeeded();
    this.#graceMs = answer.graceMs;
    this.#sessionEnd = later(sentAt, answer.sessionTimeoutMs);
    if (this.#stoodStill(this.#times())) {
      // The response is from before.
      return;
    }
    this.#awakeUntil ??= this.#watchSleep();
    this.#trust();
    const { gained, lost, revoked } = member.answered(request, answer);
    if (lost.length > 0) {
      onLost(lost);
    }
    if (revoked.length > 0) {
      onRevoked(revoked);
    }
    if (gained.length > 0) {
      onGained(gained);
    }
    onAnswer();
  }

  /** Whether to go on after a heartbeat failed. */
  #survives(error: unknown): boolean {
    const { client, member, onFatal, onLost } = this.#options;
    const work = { operation: "the group's heartbeat", group: member.groupId };
    this.contact.retrying(error, client.runtime, work);
    if (!isMillraceError(error)) {
      onFatal(asMillraceError(error));
      return false;
    }
    if (error.code === "UNKNOWN_MEMBER_ID") {
      const lost = member.removed();
      this.#sessionEnd = undefined;
      if (lost.length > 0) {
        onLost(lost);
      }
      return !this.#isRetired;
    }
    // Another process that lives has this member's instance id; it may end.
    if (error.retriable || error.code === "UNRELEASED_INSTANCE_ID") {
      return true;
    }
    onFatal(
      new MillraceError(error.code, `the group ${member.groupId}: ${error.reason}`, {
        cause: error,
      }),
    );
    return false;
  }

  #trust(): void {
    this.#doubtTimer?.cancel();
    this.#doubtTimer = undefined;
    if (this.#isInDoubt) {
      this.#isInDoubt = false;
      this.#options.onTrusted();
    }
  }

  #doubtLater(): void {
    const { clock } = this.#options.client.runtime;
    this.checkSession();
    if (!this.#isInDoubt && !this.#isClosed) {
      this.#doubtTimer ??= clock.setTimer(this.#graceMs, () => this.#doubt());
    }
  }

  /**
   * Returns whether other members may own the partitions by now. That is so when this process was
   * suspended for longer than its session, or long enough to miss a restart of the coordinator,
   * which waits only briefly.
   */
  #stoodStill(now: Times): boolean {
    const { client, member } = this.#options;
    const isSessionOver = isPast(this.#sessionEnd, now);
    const hasSlept = isPast(this.#awakeUntil, now);
    if (!isSessionOver && !hasSlept) {
      return false;
    }
    if (isSessionOver && hasSlept) {
      client.runtime.logger.warn({ group: member.groupId }, STOOD_STILL);
    }
    // Elsewhere only a response that counts moves it on. Before the first one, the member would
    // seem to have slept again and again.
    this.#awakeUntil &&= later(now, this.#graceMs);
    this.#doubt();
    return true;
  }

  #watchSleep(): Times {
    const { clock } = this.#options.client.runtime;
    this.#awakeTimer = clock.setTimer(this.#graceMs / 2, () => {
      this.checkSession();
      this.#awakeUntil = this.#isClosed ? undefined : this.#watchSleep();
    });
    return later(this.#times(), this.#graceMs);
  }

  #doubt(): void {
    if (!this.#isInDoubt) {
      this.#isInDoubt = true;
      this.#options.onDoubt();
    }
  }

  #times(monotonicMs?: number): Times {
    const { clock } = this.#options.client.runtime;
    const wallMs = clock.nowMs() - (jobClock(clock).advancedMs ?? 0);
    return { monotonicMs: monotonicMs ?? clock.monotonicMs(), wallMs };
  }
}

const later = ({ monotonicMs, wallMs }: Times, ms: number): Times => ({
  monotonicMs: monotonicMs + ms,
  wallMs: wallMs + ms,
});

const isPast = (end: Times | undefined, now: Times): boolean =>
  end !== undefined && (now.monotonicMs >= end.monotonicMs || now.wallMs >= end.wallMs);
