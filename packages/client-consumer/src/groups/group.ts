// A consumer's group: takes over the partitions that the coordinator gives, from where the group
// is, hands them on when they go elsewhere, and commits what was processed. Partition ownership is
// tracked in member.ts.

import { AbortSource, Backoff, type TopicMetadata } from "@millrace/client-core";
import { decodeOffsetProgress, MillraceError, type ResponseOf } from "@millrace/protocol";
import { randomUuid } from "@millrace/runtime";
import type { ClusterPort } from "../cluster-port.js";
import type { ConsumerConfig } from "../consumer-config.js";
import type { GroupConfig } from "../group-options.js";
import type { Assignment, PartitionSource } from "../partitions/assignment.js";
import { type PartitionHealth, paused, stalled } from "../partitions/consumer-health.js";
import { Contact } from "../partitions/contact.js";
import { type PartitionState, partitionKey } from "../partitions/partition-state.js";
import { FoundProgress } from "../processing/run-progress.js";
import type { Delivery } from "../reading/delivery.js";
import { CoordinatorLink } from "./coordinator-link.js";
import { FirstStart } from "./first-start.js";
import { GroupTopics } from "./group-topics.js";
import { Member, type OwnedPartition } from "./member.js";
import { Membership } from "./membership.js";
import { persist } from "./persist.js";
import { Positions, type PositionsOptions } from "./positions.js";
import { RebalanceNotifier } from "./rebalance-notifier.js";
import { TakenPartitions } from "./taken-partitions.js";

/** A heartbeat waits this long for news, so that a quiet group costs next to nothing. */
const HEARTBEAT_WAIT_MS = 10_000;
type FetchedOffset = ResponseOf<"offsetFetch">["partitions"][number];

export interface GroupOptions extends Pick<PositionsOptions, "run" | "states"> {
  readonly client: ClusterPort;
  readonly config: ConsumerConfig & { readonly group: GroupConfig };
  /** Other partitions are to be read now. */
  onChanged(): void;
  /** Some partitions may be handed out again, or no longer. */
  onHeld(): void;
  /** Knows which records are being worked on. */
  readonly delivery: Pick<Delivery, "isBusy" | "settle" | "whenLeft">;
  /** Nothing of these is read any more. */
  drop(states: readonly PartitionState[]): void;
  onFatal(error: MillraceError): void;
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
  readonly #topics: GroupTopics;
  readonly #firstStart: FirstStart;
  /** One for each lookup that is being retried. */
  readonly #lookups = new Set<Contact>();
  #isWatchingAssignment = false;
  #isClosed = false;
  #hasAssignment = false;
  /** Assignments whose committed offsets are being looked up. */
  #takingCount = 0;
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
    this.#topics = new GroupTopics(client);
    this.#news = new RebalanceNotifier(group, client.runtime.logger);
    this.#link = new CoordinatorLink(client, group.id);
    this.#firstStart = new FirstStart({ client, config, link: this.#link });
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
          this.#lose([owned]);
        }
      },
    });
    this.membership = new Membership({
      client,
      link: this.#link,
      member: this.#member,
      retryBackoffMs,
      retryBackoffMaxMs,
      onAnswer: () => this.#answered(),
      onGained: (owned) => void this.#take(owned),
      onRevoked: (owned) => this.#giveUpEach(owned),
      onLost: (owned) => this.#lose(owned),
      onDoubt: () => this.#doubt(true),
      onTrusted: () => this.#doubt(false),
      onFatal: (error) => options.onFatal(error),
    });
  }

  get topics(): readonly string[] {
    return this.#taken.topics;
  }

  get isKnown(): boolean {
    const isSettled = this.#hasAssignment && this.#takingCount === 0;
    return isSettled && this.#taken.areAllIn(this.#options.states());
  }

  get memberId(): string {
    return this.#member.memberId;
  }

  /** Joins. The topics that are named must exist. */
  async start(): Promise<void> {
    try {
      const { topics, group } = this.#options.config;
      await this.#persist(async () => {
        const found = await this.#topics.look(topics, group);
        if (!this.#isClosed) {
          await this.#firstStart.prepare(found);
        }
      });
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

  /** Hands out partitions whose start is known and committed, after the user has heard of them. */
  admit(): void {
    if (!this.#isAdmitting) {
      this.#isAdmitting = true;
      void this.#admitAll();
    }
  }

  /** Adds what keeps the member from its partitions. */
  health(partitions: readonly PartitionHealth[]): readonly PartitionHealth[] {
    const nowMs = this.#nowMs();
    const [trouble] = [this.membership.contact, ...this.#lookups, this.positions].flatMap(
      (each) => each.trouble(nowMs) ?? [],
    );
    const activity = trouble === undefined ? paused("joining") : stalled(trouble);
    if (this.#hasAssignment && trouble === undefined) {
      return partitions;
    }
    if (partitions.length > 0) {
      return partitions.map((each) => ({ ...each, ...activity }));
    }
    const { group, topics } = this.#options.config;
    const names = [...topics, ...(group.pattern === null ? [] : [group.pattern])];
    return names.map((topic) => ({ topic, partition: null, ...activity }));
  }

  /** Call it before a record is begun: partitions may be another member's by now, and are paused then. */
  checkSession(): void {
    this.membership.checkSession();
  }

  /** Others may have each partition as soon as no record of it is being worked on. Call it before `close`. */
  retire(): void {
    this.membership.retire();
    // A member with a name of its own comes back, and its partitions wait for it.
    if (this.#options.config.group.instanceId === null && this.#member.epoch > 0) {
      this.membership.rest();
    }
  }

  /** Commits what was processed, and leaves. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#news.tell("onRevoked", [...this.#options.states()]);
    await this.positions.close();
    const { instanceId } = this.#options.config.group;
    await this.membership.close(instanceId !== null);
  }

  #answered(): void {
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
   * A heartbeat waits for news, and an empty assignment is none. The group's description tells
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

  async #take(gained: readonly OwnedPartition[]): Promise<void> {
    const { groupId } = this.#member;
    this.#takingCount++;
    try {
      await this.#persist(() => this.#topics.learn(gained.map(({ topicId }) => topicId)));
      // A topic that was deleted, or that this user may not describe, has no offsets to look up.
      const partitions = gained
        .filter(({ topicId }) => this.#topics.nameOf(topicId) !== undefined)
        .map(({ topicId, partition }) => ({ topicId, partition }));
      const answer = await this.#persist(async () => {
        const request = { groupId, partitions, withProgress: true };
        const found = await this.#link.request("offsetFetch", request);
        const failed = found.partitions.find(({ errorCode }) => errorCode !== 0);
        if (failed !== undefined) {
          throw new MillraceError("COORDINATOR_LOAD_IN_PROGRESS", failed.errorMessage ?? undefined);
        }
        return found;
      });
      const offsets = new Map(
        answer.partitions.map((each) => [partitionKey(each.topicId, each.partition), each]),
      );
      for (const owned of gained) {
        this.#takeOne(owned, offsets.get(partitionKey(owned.topicId, owned.partition)));
      }
    } catch (error) {
      if (!this.#isClosed) {
        this.#options.onFatal(error as MillraceError);
      }
    }
    this.#takingCount--;
    this.#options.onChanged();
  }

  #takeOne(owned: OwnedPartition, committed: FetchedOffset | undefined): void {
    const { topicId, partition } = owned;
    const topic = this.#topics.nameOf(topicId);
    if (topic === undefined || !this.#member.owns(owned)) {
      // Deleted, or given to another member, while its offset was looked up.
      return;
    }
    const { offset = -1, leaderEpoch = -1, progress = null } = committed ?? {};
    if (offset < 0) {
      this.#taken.add({ owned, topic, start: this.#firstStart.startOf(owned), found: undefined });
      return;
    }
    const found = progress && this.#read(progress, { topic, partition, offset });
    const position = this.positions.has({ owned, offset, leaderEpoch, progress });
    this.#taken.add({
      owned,
      topic,
      start: { ...position, topicId },
      found: found ?? undefined,
    });
  }

  /**
   * Any client can have committed it. Unreadable progress counts as none, so some records are
   * delivered again.
   */
  #read(
    progress: Uint8Array,
    place: { readonly topic: string; readonly partition: number; readonly offset: number },
  ): FoundProgress | undefined {
    try {
      return new FoundProgress(place.offset, decodeOffsetProgress(progress));
    } catch (error) {
      this.#options.client.runtime.logger.warn(
        { group: this.#member.groupId, ...place, error: String(error) },
        "cannot decode the retry state of the committed offset; ignoring it",
      );
      return undefined;
    }
  }

  async #admitAll(): Promise<void> {
    for (let states = this.#starting(); states.length > 0; states = this.#starting()) {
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

  /** A record that takes long holds up its own partition only. */
  #giveUpEach(revoked: readonly OwnedPartition[]): void {
    for (const state of this.#statesOf(revoked)) {
      state.heldBy = "revoked";
      state.leave("the partition goes to another member of the group");
    }
    this.#options.onHeld();
    const isBusy = (owned: OwnedPartition): boolean =>
      this.#statesOf([owned]).some((state) => this.#options.delivery.isBusy(state));
    const busy = revoked.filter(isBusy);
    void this.#giveUp(revoked.filter((owned) => !busy.includes(owned)));
    for (const owned of busy) {
      void this.#giveUp([owned]);
    }
  }

  async #giveUp(revoked: readonly OwnedPartition[]): Promise<void> {
    const { drop, onChanged } = this.#options;
    const states = this.#statesOf(revoked);
    if (!(await this.#areLeft(states))) {
      this.membership.release(revoked);
      this.#lose(revoked);
      return;
    }
    await this.#news.tell("onRevoked", states);
    await this.positions.end(states);
    const still = states.filter((state) => state.heldBy === "revoked");
    this.#taken.remove(revoked);
    drop(still);
    onChanged();
    this.membership.release(revoked);
  }

  /** False: a record took so long that the group gives its partition to another member. */
  async #areLeft(states: readonly PartitionState[]): Promise<boolean> {
    const { client, config, delivery } = this.#options;
    const left = delivery.whenLeft(states).then(() => true);
    const time = new AbortSource();
    const late = client.runtime.clock
      .sleep(config.group.rebalanceTimeoutMs, time.signal)
      .then(() => false);
    try {
      return await Promise.race([left, late]);
    } finally {
      late.catch(() => undefined);
      time.abort("the records are done");
    }
  }

  #lose(lost: readonly OwnedPartition[]): void {
    const states = this.#statesOf(lost);
    this.positions.lose(states);
    this.#taken.remove(lost);
    for (const state of states) {
      state.heldBy = "lost";
      state.leave("the partition belongs to another member of the group");
    }
    this.#options.drop(states);
    this.#options.onChanged();
    void this.#news.tell("onLost", states);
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

  #statesOf(owned: readonly OwnedPartition[]): PartitionState[] {
    const keys = new Set(owned.map(({ topicId, partition }) => partitionKey(topicId, partition)));
    return [...this.#options.states()].filter((state) => keys.has(state.key));
  }

  /** Goes on until the consumer is closed. */
  async #persist<T>(attempt: () => Promise<T>): Promise<T> {
    const { runtime } = this.#options.client;
    const contact = new Contact();
    const work = { operation: "looking up the group's positions", group: this.#member.groupId };
    const onRetry = (error: unknown): void => {
      this.#lookups.add(contact);
      contact.retrying(error, runtime, work);
    };
    const isOver = (): boolean => this.#isClosed;
    try {
      return await persist(
        { clock: runtime.clock, backoff: this.#backoff, isOver, onRetry },
        attempt,
      );
    } finally {
      this.#lookups.delete(contact);
    }
  }

  #nowMs(): number {
    return this.#options.client.runtime.clock.monotonicMs();
  }
}
