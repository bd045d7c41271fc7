// A consumer's group: joins it, and admits the assigned partitions for delivery once their start is
// known and committed. Partition ownership is tracked in member.ts.

import { Backoff, GRACE_MS, type TopicMetadata } from "@millrace/client-core";
import type { MillraceError } from "@millrace/protocol";
import { randomUuid } from "@millrace/runtime";
import type { Supervisor } from "../attempts/supervisor.js";
import type { ClusterPort } from "../cluster-port.js";
import type { ConsumerConfig } from "../consumer-config.js";
import { type GroupConfig, REBALANCE_TIMEOUT_MAX_MS } from "../group-options.js";
import type { Assignment, PartitionSource } from "../partitions/assignment.js";
import { type PartitionHealth, paused, stalled } from "../partitions/consumer-health.js";
import { MissingTopics } from "../partitions/missing-topics.js";
import type { PartitionState } from "../partitions/partition-state.js";
import type { ReaderNumber } from "../reader-number.js";
import type { Delivery } from "../reading/delivery.js";
import { CoordinatorLink } from "./coordinator-link.js";
import { Handover } from "./handover.js";
import { Member, type OwnedPartition } from "./member.js";
import { Membership } from "./membership.js";
import { Positions, type PositionsOptions } from "./positions.js";
import { type PolledLists, RebalanceNotifier } from "./rebalance-notifier.js";
import type { ShareCheck } from "./share-check.js";
import { StartOffsets } from "./start-offsets.js";
import { TakenPartitions } from "./taken-partitions.js";
import { type Reader, waitReporter } from "./wait-report.js";

/** A heartbeat waits this long for news, so that a quiet group costs next to nothing. */
const HEARTBEAT_WAIT_MS = 10_000;

export interface GroupOptions
  extends Pick<PositionsOptions, "run" | "states">,
    Pick<Reader, "activity" | "pausedFor"> {
  readonly client: ClusterPort;
  readonly number: ReaderNumber;
  readonly config: ConsumerConfig & { readonly group: GroupConfig };
  readonly supervisor: Supervisor;
  /** Other partitions are to be read now. */
  onChanged(): void;
  /** Some partitions may be handed out again, or no longer. */
  onHeld(): void;
  /** Knows which records are being worked on. */
  readonly delivery: Pick<Delivery, "isBusy" | "settle" | "whenLeft" | "workIn"> & PolledLists;
  /** Nothing of these is read any more. */
  drop(states: readonly PartitionState[]): void;
  /** Whether the user listens to `gap`. */
  hearsGaps(): boolean;
  repairsTombstones(topic: string): boolean;
  onFatal(error: MillraceError): void;
  readonly onTopicDeleted: (error: MillraceError) => void;
}

export class Group implements PartitionSource {
  readonly outlivesTopics = true;
  readonly #options: GroupOptions;
  readonly #member: Member;
  readonly #link: CoordinatorLink;
  readonly membership: Membership;
  readonly positions: Positions;
  readonly #backoff: Backoff;
  readonly #taken = new TakenPartitions();
  readonly #starts: StartOffsets;
  readonly #missing: MissingTopics;
  readonly #handover: Handover;
  #isWatchingAssignment = false;
  #isClosed = false;
  #hasAssignment = false;
  readonly #news: RebalanceNotifier;
  #isAdmitting = false;
  /** Between `onDoubt` and `onTrusted`. */
  #isInDoubt = false;

  constructor(options: GroupOptions) {
    const { client, config } = options;
    const { group, retryBackoffMs, retryBackoffMaxMs } = config;
    this.#options = options;
    this.#backoff = new Backoff({
      initialMs: retryBackoffMs,
      maxMs: retryBackoffMaxMs,
      random: client.runtime.random,
    });
    this.#news = new RebalanceNotifier(group, client.runtime, options.delivery);
    this.#missing = new MissingTopics(client, group.id, options.onTopicDeleted);
    this.#link = new CoordinatorLink(client, group.id, options.number);
    this.#member = new Member({
      groupId: group.id,
      memberId: randomUuid(client.runtime.random),
      maxWaitMs: HEARTBEAT_WAIT_MS,
      settings: {
        topics: config.topics,
        pattern: group.pattern,
        instanceId: group.instanceId,
        assignor: group.assignor,
        sessionTimeoutMs: group.sessionTimeoutMs,
        rebalanceTimeoutMs: group.rebalanceTimeoutMs,
      },
    });
    this.positions = new Positions({
      ...options,
      runtime: client.runtime,
      config: group,
      link: this.#link,
      member: this.#member,
      taken: this.#taken,
      backoff: this.#backoff,
      onFenced: (owned) => {
        if (this.#member.fenced(owned)) {
          this.#handover.lose([owned]);
        }
      },
    });
    const shared = { ...options, positions: this.positions, taken: this.#taken };
    this.#starts = new StartOffsets({
      ...shared,
      link: this.#link,
      member: this.#member,
      backoff: this.#backoff,
      isClosed: () => this.#isClosed,
    });
    this.#handover = new Handover({
      ...shared,
      clock: client.runtime.clock,
      rebalanceTimeoutMs: () => this.#member.settings.rebalanceTimeoutMs,
      graceMs: group.rebalanceGraceMs,
      news: this.#news,
      release: (owned) => this.membership.release(owned),
      onChanged: () => {
        options.onChanged();
        // The next heartbeat may wait for seconds before it is answered.
        this.#checkTopics();
      },
    });
    this.membership = new Membership({
      client,
      link: this.#link,
      member: this.#member,
      retryBackoffMs,
      retryBackoffMaxMs,
      report: waitReporter(
        options,
        (state) => this.positions.committedOf(state),
        group.autoCommit ? group.commitIntervalMs : 0,
      ),
      onAnswer: () => this.#answered(),
      onGained: (owned) => void this.#starts.take(owned),
      onRevoked: (owned) => this.#handover.revoke(owned),
      onLost: (owned) => this.#handover.lose(owned),
      onDoubt: () => this.#doubt(true),
      onTrusted: () => this.#doubt(false),
      onFatal: (error) => options.onFatal(error),
    });
  }

  get topics(): readonly string[] {
    return this.#taken.topics;
  }

  get isKnown(): boolean {
    const isSettled = this.#hasAssignment && !this.#starts.isBusy;
    return isSettled && this.#taken.areAllIn(this.#options.states());
  }

  get isInListener(): boolean {
    return this.#news.isInListener;
  }

  get memberId(): string {
    return this.#member.memberId;
  }

  /** @throws MillraceError `INVALID_ARGUMENT` for a partition that the member does not own */
  owned(topic: string, partition: number): OwnedPartition {
    return this.#taken.find(topic, partition).owned;
  }

  /** Returns when the offset at which this member took the partition over was committed. */
  committedAtMs(state: PartitionState): number | undefined {
    return this.#taken.of(state)?.committedAtMs;
  }

  /** Joins. The topics that are named must exist. */
  async start(): Promise<void> {
    try {
      await this.#starts.prepare();
    } catch (error) {
      if (!this.#isClosed) {
        this.#options.onFatal(error as MillraceError);
      }
      return;
    }
    if (!this.#isClosed) {
      this.membership.start();
      this.positions.start();
    }
  }

  assign(topic: TopicMetadata): readonly Assignment[] {
    return this.#taken.ofTopic(topic.topicId).map(({ owned, start }) => ({
      partition: owned.partition,
      start,
      heldBy: "starting",
    }));
  }

  /**
   * Releases partitions whose start is known and committed, after the user has been notified of
   * them.
   */
  admit(): void {
    if (!this.#isAdmitting) {
      this.#isAdmitting = true;
      void this.#admitAll();
    }
  }

  /**
   * Returns whether the member reads every partition that the group has in mind for it. During a
   * rebalance, some are still with their former owners.
   * @throws MillraceError what the request throws
   */
  hasWholeShare(check: ShareCheck): Promise<boolean> {
    const held = (): Set<string> => new Set(Array.from(this.#options.states(), ({ key }) => key));
    return check.isWhole(this.#link, this.memberId, held);
  }

  /** Adds what keeps the member from its partitions. */
  health(partitions: readonly PartitionHealth[]): readonly PartitionHealth[] {
    const nowMs = this.#options.client.runtime.clock.monotonicMs();
    const [trouble] = [this.membership.contact, ...this.#starts.contacts, this.positions].flatMap(
      (each) => each.trouble(nowMs) ?? [],
    );
    const activity = trouble === undefined ? paused("joining") : stalled(trouble);
    if (this.#hasAssignment && trouble === undefined) {
      return this.#missing.addTo(partitions);
    }
    if (partitions.length > 0) {
      return partitions.map((each) => ({ ...each, ...activity }));
    }
    const { group, topics } = this.#options.config;
    const names = [...topics, ...(group.pattern === null ? [] : [group.pattern])];
    return names.map((topic) => ({ topic, partition: null, ...activity }));
  }

  /**
   * Call it before a record is begun: partitions may be another member's by now, and are paused
   * then.
   */
  checkSession(monotonicMs?: number): void {
    this.membership.checkSession(monotonicMs);
  }

  /**
   * Others may have each partition as soon as no record of it is being worked on. Call it before
   * `close`.
   */
  retire(): void {
    this.membership.retire();
    // A member with a name of its own comes back, and its partitions wait for it.
    if (this.#options.config.group.instanceId === null && this.#member.epoch > 0) {
      this.#askForTime(this.#options.supervisor.closing.handlersMs);
      this.membership.rest();
    }
  }

  /** The group must not take a partition away while `close` still waits for its handler. */
  #askForTime(closeTimeoutMs: number | undefined): void {
    if (closeTimeoutMs !== undefined) {
      // One grace is for the reaction to the abort, and one for the commit.
      const neededMs = Math.min(Math.ceil(closeTimeoutMs) + 2 * GRACE_MS, REBALANCE_TIMEOUT_MAX_MS);
      if (neededMs > this.#member.settings.rebalanceTimeoutMs) {
        this.#member.change({ rebalanceTimeoutMs: neededMs });
      }
    }
  }

  /** Commits what was processed, and leaves. */
  async close(onCommitted: () => void): Promise<void> {
    this.#isClosed = true;
    await this.#news.tellAtOnce("onRevoked", [...this.#options.states()]);
    await this.positions.close();
    onCommitted();
    const { instanceId } = this.#options.config.group;
    await this.membership.close(instanceId !== null);
  }

  #checkTopics(): void {
    if (this.#hasAssignment && !this.#isClosed) {
      this.#missing.update(this.#member.settings.topics, this.#taken.topics);
    }
  }

  #answered(): void {
    this.#checkTopics();
    if (this.#member.partitions.length > 0 || this.#member.hasWaited) {
      this.#assignmentIsKnown();
    } else if (!this.#hasAssignment && !this.#isWatchingAssignment) {
      this.#isWatchingAssignment = true;
      void this.#watchAssignment();
    }
  }

  #assignmentIsKnown(): void {
    if (!this.#hasAssignment) {
      this.#hasAssignment = true;
      this.#options.onChanged();
    }
  }

  /**
   * A heartbeat waits for news, and an empty assignment is none. The group's description shows
   * sooner that this member is a spare one. If that fails, the end of the heartbeat's wait decides.
   */
  async #watchAssignment(): Promise<void> {
    const { clock } = this.#options.client.runtime;
    for (let count = 0; !this.#hasAssignment && !this.#isClosed; count++) {
      await new Promise<void>((resolve) => clock.setTimer(this.#backoff.delayMs(count), resolve));
      if (this.#hasAssignment || this.#isClosed) {
        return;
      }
      const group = await this.#link.describe().catch(() => undefined);
      const own = group?.members.find(({ memberId }) => memberId === this.memberId);
      if (group?.state !== "assigning" && own?.target.length === 0) {
        this.#assignmentIsKnown();
      }
    }
  }

  async #admitAll(): Promise<void> {
    for (let states = this.#starting(); states.length > 0; states = this.#starting()) {
      void this.#starts.reportBacklog(states);
      // A restart must not begin elsewhere, however few records were processed by then.
      await this.positions.begin(states);
      this.checkSession();
      if (this.#isInDoubt) {
        continue;
      }
      await this.#news.tell("onAssigned", states);
      for (const state of states) {
        if (state.heldBy === "starting") {
          state.heldBy = this.#isInDoubt ? "disconnected" : undefined;
        }
      }
      this.#options.onHeld();
    }
    this.#isAdmitting = false;
  }

  /** Their start is known, and nothing else keeps them from being handed out. */
  #starting(): PartitionState[] {
    return this.#isClosed || this.#isInDoubt
      ? []
      : [...this.#options.states()].filter(
          (state) =>
            state.heldBy === "starting" && state.isStarted && this.#taken.of(state) !== undefined,
        );
  }

  /** Others may have the partitions by now. */
  #doubt(isInDoubt: boolean): void {
    this.#isInDoubt = isInDoubt;
    for (const state of this.#options.states()) {
      if (isInDoubt && state.heldBy === undefined) {
        state.heldBy = "disconnected";
      } else if (!isInDoubt && state.heldBy === "disconnected") {
        state.heldBy = undefined;
      }
    }
    this.#options.onHeld();
    this.admit();
  }
}
