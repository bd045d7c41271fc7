// The positions of groups and the outcomes of transactions at a cut, from the records of
// `__consumer_offsets` before the cut.

import { positionEpochOf, setOrDelete } from "@millrace/groups";
import type { QueuePage } from "@millrace/protocol";
import {
  batchHeaders,
  decodeGroupRecord,
  decodeRecords,
  decodeTransactionRecord,
  type GroupRecord,
  type ProducerEpoch,
  type ProducerId,
  RECORD_BATCH_HEADER_BYTES,
} from "@millrace/protocol";

type Stored<Kind extends GroupRecord["kind"]> = Extract<GroupRecord, { kind: Kind }> & {
  readonly body: object;
};
export type OffsetRecord = Stored<"offset">;
/** A committed offset, with the parked jobs of a queue. */
export type Position = OffsetRecord["body"] & { readonly pages?: readonly QueuePage[] | undefined };
export type PendingRecord = Stored<"pending">;
type QueueSettings = Stored<"group">["body"]["share"];

/** A transaction, by the epoch of its records. */
export interface TransactionName {
  readonly producerId: ProducerId;
  readonly epoch: ProducerEpoch;
}

export type IsCommitted = (transaction: TransactionName) => boolean;

export function isAmong(commits: readonly TransactionName[]): IsCommitted {
  const epochs = new Map(commits.map(({ epoch, producerId }) => [producerId, epoch]));
  return ({ epoch, producerId }) => epochs.get(producerId) === epoch;
}

export class CoordinatorState {
  readonly #offsets = new Map<string, OffsetRecord>();
  /** By the key of their offset, and then by number. */
  readonly #pages = new Map<string, Map<number, QueuePage>>();
  readonly #buckets = new Map<string, Stored<"bucket">["body"]>();
  readonly #pending = new Map<string, PendingRecord>();
  readonly #queues = new Map<string, QueueSettings>();
  readonly #withTrueEpochs = new Set<string>();
  /** The epoch of each producer's transaction that is committed but may lack markers, or null. */
  readonly #producers = new Map<ProducerId, ProducerEpoch | null>();

  /** The committed offsets. */
  get offsets(): Iterable<OffsetRecord> {
    return this.#offsets.values();
  }

  /** The offsets in unfinished transactions of Kafka's clients. */
  get pending(): Iterable<PendingRecord> {
    return this.#pending.values();
  }

  /** All transactional producers. */
  get producerIds(): Iterable<ProducerId> {
    return this.#producers.keys();
  }

  /** The transactions that are committed, and whose markers may lie beyond the cut. */
  get commits(): TransactionName[] {
    return [...this.#producers].flatMap(([producerId, epoch]) =>
      epoch === null ? [] : [{ producerId, epoch }],
    );
  }

  /** The queues whose rate limit has a stored bucket. */
  get groupsWithBuckets(): Iterable<string> {
    return this.#buckets.keys();
  }

  /** Returns the offset's body together with its pages. */
  positionOf(record: OffsetRecord): Position {
    const pages = this.#pages.get(offsetKey(record));
    return pages === undefined ? record.body : { ...record.body, pages: [...pages.values()] };
  }

  /** Returns the leader epoch by which a position shows lost records; -1 if it has none that is true. */
  epochOf(
    groupId: string,
    position: Pick<Position, "leaderEpoch" | "metadata" | "positionEpoch" | "progress">,
  ): number {
    const hasTrueEpochs = this.#withTrueEpochs.has(groupId);
    return positionEpochOf(position, { isQueue: this.isQueue(groupId), hasTrueEpochs });
  }

  isQueue(groupId: string): boolean {
    return this.#queues.has(groupId);
  }

  /** Returns a queue's settings; undefined for another group. */
  settingsOf(groupId: string): QueueSettings {
    return this.#queues.get(groupId);
  }

  /** Takes whole batches of any partition, each partition's in order. They are uncompressed. */
  apply(batches: Uint8Array): void {
    for (const { header, position } of batchHeaders(batches)) {
      const from = position + RECORD_BATCH_HEADER_BYTES;
      const payload = batches.subarray(from, position + header.sizeBytes);
      for (const { key, value } of header.isControl ? [] : decodeRecords(header, payload)) {
        // A view would keep the whole batch in memory.
        this.#applyRecord(key, value && new Uint8Array(value));
      }
    }
  }

  #applyRecord(key: Uint8Array | null, value: Uint8Array | null): void {
    const record = decodeGroupRecord(key, value) ?? decodeTransactionRecord(key, value);
    if (record?.kind === "offset") {
      setOrDelete(this.#offsets, offsetKey(record), record.body && (record as OffsetRecord));
    } else if (record?.kind === "page") {
      this.#applyPage(record);
    } else if (record?.kind === "bucket") {
      setOrDelete(this.#buckets, record.groupId, record.body);
    } else if (record?.kind === "pending") {
      const id = `${record.producerId} ${record.groupId}`;
      setOrDelete(this.#pending, id, record.body && (record as PendingRecord));
    } else if (record?.kind === "group") {
      this.#applyGroup(record);
    } else if (record?.kind === "current" && record.body !== null) {
      // The group's own record gets an epoch only when a member leaves.
      this.#withTrueEpochs.add(record.groupId);
    } else if (record?.kind === "transaction" && record.body !== null) {
      const { epoch, keepsEpoch, state } = record.body;
      const ownEpoch = keepsEpoch ? epoch : epoch - 1;
      this.#producers.set(record.producerId, state === "committing" ? ownEpoch : null);
    } else if (record?.kind === "transaction") {
      this.#producers.delete(record.producerId);
    }
  }

  #applyGroup({ body, groupId }: Extract<GroupRecord, { kind: "group" }>): void {
    if (body?.type === "share") {
      this.#queues.set(groupId, body.share);
    } else {
      this.#queues.delete(groupId);
    }
    if (body?.type === "consumer" && body.epoch > 0) {
      this.#withTrueEpochs.add(groupId);
    } else {
      this.#withTrueEpochs.delete(groupId);
    }
  }

  #applyPage(record: Extract<GroupRecord, { kind: "page" }>): void {
    const { body, number } = record;
    const pages = this.#pages.get(offsetKey(record)) ?? new Map<number, QueuePage>();
    setOrDelete(pages, number, body && { number, jobs: body.jobs });
    setOrDelete(this.#pages, offsetKey(record), pages.size === 0 ? null : pages);
  }

  /** Returns the groups' positions. The offsets of a committed transaction count. */
  positions(isCommitted: IsCommitted): OffsetRecord[] {
    const positions = new Map(this.#offsets);
    for (const { body, groupId, producerId } of this.#pending.values()) {
      const offsets = isCommitted({ producerId, epoch: body.epoch }) ? body.offsets : [];
      for (const { partition, topicId, ...position } of offsets) {
        const place = { groupId, topicId, partition };
        const committed = { ...position, progress: null };
        positions.set(offsetKey(place), { kind: "offset", ...place, body: committed });
      }
    }
    return [...positions.values()];
  }
}

const offsetKey = (place: Pick<OffsetRecord, "groupId" | "partition" | "topicId">): string =>
  `${place.topicId} ${place.partition} ${place.groupId}`;
