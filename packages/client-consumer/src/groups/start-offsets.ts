// Looks up where a group member starts in the partitions that it gains: at the committed offset, or
// at the configured first start.

import type { Backoff } from "@millrace/client-core";
import { decodeOffsetProgress, MillraceError, type ResponseOf } from "@millrace/protocol";
import { counted, retry } from "@millrace/runtime";
import type { ClusterPort } from "../cluster-port.js";
import type { ConsumerConfig } from "../consumer-config.js";
import type { GroupConfig } from "../group-options.js";
import { FetchHealth, isRetriable } from "../partitions/contact.js";
import { queryEndOffsets } from "../partitions/offset-query.js";
import { type PartitionState, partitionKey } from "../partitions/partition-state.js";
import type { KeptPosition } from "../partitions/start-lookup.js";
import { FoundProgress } from "../processing/run-progress.js";
import type { CoordinatorLink } from "./coordinator-link.js";
import { FirstStart } from "./first-start.js";
import { type GroupTopic, GroupTopics } from "./group-topics.js";
import type { Member, OwnedPartition } from "./member.js";
import type { Positions } from "./positions.js";
import type { TakenPartitions } from "./taken-partitions.js";

type FetchedOffset = ResponseOf<"offsetFetch">["partitions"][number];

export interface StartOffsetsOptions {
  readonly client: ClusterPort;
  readonly config: ConsumerConfig & { readonly group: GroupConfig };
  readonly link: CoordinatorLink;
  readonly member: Member;
  readonly positions: Positions;
  readonly taken: TakenPartitions;
  readonly backoff: Backoff;
  /** Whether the user listens to `gap`. */
  hearsGaps(): boolean;
  repairsTombstones(topic: string): boolean;
  isClosed(): boolean;
  onChanged(): void;
  onFatal(error: MillraceError): void;
}

export class StartOffsets {
  readonly #options: StartOffsetsOptions;
  readonly #topics: GroupTopics;
  readonly #firstStart: FirstStart;
  readonly #lookups = new Set<FetchHealth>();
  /** Assignments whose committed offsets are being looked up. */
  #takingCount = 0;

  constructor(options: StartOffsetsOptions) {
    const { client, config, link } = options;
    this.#options = options;
    this.#topics = new GroupTopics(client);
    this.#firstStart = new FirstStart({ client, config, link });
  }

  /** One for each lookup that is being retried. */
  get contacts(): Iterable<FetchHealth> {
    return this.#lookups;
  }

  get isBusy(): boolean {
    return this.#takingCount > 0;
  }

  /** Finds the topics, and prepares the start of partitions without a committed offset. */
  async prepare(): Promise<void> {
    const { topics, group } = this.#options.config;
    await this.#persist(async () => {
      const found = await this.#topics.look(topics, group);
      if (!this.#options.isClosed()) {
        await this.#demandNoLoss(found);
        await this.#firstStart.prepare(found);
      }
    });
  }

  /**
   * A run must not report success without the records for which retention has stopped waiting. Members
   * that run already go on, because they would otherwise lose more.
   * @throws MillraceError `OFFSET_OUT_OF_RANGE`
   */
  async #demandNoLoss(topics: readonly GroupTopic[]): Promise<void> {
    const { config, link, member } = this.#options;
    if (config.onOutOfRange !== undefined && config.onOutOfRange !== "fail") {
      return;
    }
    const request = { groupId: member.groupId, partitions: [], withProgress: false };
    const { endedHolds } = await link.request("offsetFetch", { ...request, withEndedHolds: true });
    const loss = endedHolds?.find(({ isOfTombstones, topicId }) => {
      const name = topics.find((topic) => topic.topicId === topicId)?.name;
      return name === undefined
        ? topicId === null
        : !(isOfTombstones && this.#options.repairsTombstones(name));
    });
    if (loss !== undefined && !this.#options.hearsGaps()) {
      const message = `${loss.message}\nA program that may miss records listens to the event gap.`;
      throw new MillraceError("OFFSET_OUT_OF_RANGE", message);
    }
  }

  /** Looks up where the gained partitions start, and adds them to `taken`. Never rejects. */
  async take(gained: readonly OwnedPartition[]): Promise<void> {
    const { groupId } = this.#options.member;
    this.#takingCount++;
    try {
      await this.#persist(() => this.#topics.learn(gained.map(({ topicId }) => topicId)));
      // A topic that was deleted, or that this user may not describe, has no offsets to look up.
      const partitions = gained
        .filter(({ topicId }) => this.#topics.nameOf(topicId) !== undefined)
        .map(({ topicId, partition }) => ({ topicId, partition }));
      const answer = await this.#persist(async () => {
        const request = { groupId, partitions, withProgress: true };
        const found = await this.#options.link.request("offsetFetch", request);
        const failed = found.partitions.find(({ errorCode }) => errorCode !== 0);
        if (failed !== undefined) {
          throw new MillraceError("COORDINATOR_LOAD_IN_PROGRESS", failed.errorMessage ?? undefined);
        }
        return found;
      });
      const offsets = new Map(
        answer.partitions.map((each) => [partitionKey(each.topicId, each.partition), each]),
      );
      const kept = new Map(
        answer.committed?.map((each) => [partitionKey(each.topicId, each.partition), each]),
      );
      for (const owned of gained) {
        const key = partitionKey(owned.topicId, owned.partition);
        this.#takeOne(owned, offsets.get(key), kept.get(key));
      }
    } catch (error) {
      if (!this.#options.isClosed()) {
        this.#options.onFatal(error as MillraceError);
      }
    }
    this.#takingCount--;
    this.#options.onChanged();
  }

  /**
   * Logs how much the member will read of partitions that are new to its group, unless the user has
   * chosen the start. A mistyped name of a group would otherwise repeat a topic unnoticed. Never rejects.
   */
  async reportBacklog(states: readonly PartitionState[]): Promise<void> {
    const { client, config, taken } = this.#options;
    const fresh = states.filter((state) => taken.of(state)?.start === "earliest");
    if (config.from !== undefined || fresh.length === 0) {
      return;
    }
    const starts = new Map(fresh.map(({ key, position }) => [key, position]));
    // The fetches report a leader that does not respond.
    const ends = await queryEndOffsets(client, config, fresh).catch(() => []);
    const records = ends.reduce(
      (sum, end) => sum + end.offset - (starts.get(partitionKey(end.topicId, end.partition)) ?? 0),
      0,
    );
    if (records > 0) {
      client.runtime.logger.info(
        { group: config.group.id, topics: [...new Set(fresh.map(({ topic }) => topic))], records },
        `the group has no committed offsets, so it starts at the earliest record, with a backlog of up to ${counted(records, "record")}`,
      );
    }
  }

  /** @param kept the position as it was committed, if the coordinator has given it its epoch */
  #takeOne(
    owned: OwnedPartition,
    committed: FetchedOffset | undefined,
    kept: KeptPosition | undefined,
  ): void {
    const { topicId, partition } = owned;
    const topic = this.#topics.nameOf(topicId);
    if (topic === undefined || !this.#options.member.owns(owned)) {
      // Deleted, or given to another member, while its offset was looked up.
      return;
    }
    const { offset = -1, leaderEpoch = -1, progress = null } = committed ?? {};
    if (offset < 0) {
      this.#options.taken.add({
        owned,
        topic,
        start: this.#firstStart.startOf(owned),
        found: undefined,
      });
      return;
    }
    // A commit without an epoch may have been copied from another log, whose epochs mean nothing here.
    const known = leaderEpoch < 0 || kept !== undefined ? { leaderEpoch: kept?.leaderEpoch } : {};
    const found = progress && this.#read(progress, known, { topic, partition, offset });
    const commit = { owned, offset: kept?.offset ?? offset, leaderEpoch, progress };
    const position = this.#options.positions.has(commit);
    this.#options.taken.add({
      owned,
      topic,
      start:
        position === commit && kept !== undefined && kept.offset > 0
          ? kept
          : { ...position, topicId },
      committedAtMs: committed?.committedAtMs,
      found: found ?? undefined,
    });
  }

  /**
   * Any client can have committed it. Unreadable progress counts as none, so some records are
   * delivered again.
   */
  #read(
    progress: Uint8Array,
    known: { readonly leaderEpoch?: number | undefined },
    place: { readonly topic: string; readonly partition: number; readonly offset: number },
  ): FoundProgress | undefined {
    try {
      return new FoundProgress(place.offset, { ...decodeOffsetProgress(progress), ...known });
    } catch (error) {
      this.#options.client.runtime.logger.warn(
        { group: this.#options.member.groupId, ...place, error: String(error) },
        "cannot decode the retry state of the committed offset; ignoring it",
      );
      return undefined;
    }
  }

  /** Goes on until the consumer is closed. */
  async #persist<T>(attempt: () => Promise<T>): Promise<T> {
    const { runtime } = this.#options.client;
    const contact = new FetchHealth();
    const work = {
      operation: "looking up the group's positions",
      group: this.#options.member.groupId,
    };
    const retrying = (error: unknown): void => {
      this.#lookups.add(contact);
      contact.retrying(error, runtime, work);
    };
    try {
      return await retry(
        {
          clock: runtime.clock,
          pause: this.#options.backoff,
          isRetriable: (error) => isRetriable(error) && !this.#options.isClosed(),
          report: { retrying },
        },
        attempt,
      );
    } finally {
      this.#lookups.delete(contact);
    }
  }
}
