// How the records of one transaction get stored and committed: each partition's leader gets its
// batches, then the coordinator decides. Producer ids are used again and again.

import {
  errorFromItem,
  type TopicMetadata,
  throwIfAborted,
  underSignal,
} from "@millrace/client-core";
import { settlesWithin } from "@millrace/client-core/internal";
import { isMillraceError, MillraceError, type RequestOf, reasonOf } from "@millrace/protocol";
import { decodeDuplicates } from "@millrace/protocol/internal";
import type { AbortSignalLike } from "@millrace/runtime";
import { BrokerWarnings } from "../batches/broker-warnings.js";
import { withTopicName } from "../batches/delivery-errors.js";
import type { ClusterPort } from "../cluster-port.js";
import { type Enclosed, Envelopes } from "../intake/envelopes.js";
import { type Partitioner, StickyPartitioner } from "../intake/partitioner.js";
import { exceedsMetadata } from "../intake/stale-metadata.js";
import type { TakenRecord } from "../intake/taken-record.js";
import { expectationsOf } from "./key-appends.js";
import { type Identity, renewalOf } from "./renewal.js";
import { batchesOf, encodeBatches, type PartitionBatches } from "./transaction-batches.js";
import { type OnDuplicate, reportDuplicates, type StoredBatch } from "./transaction-duplicates.js";

/** The time limit for retrying the end of a transaction, after which its outcome is unknown. */
const END_TIMEOUT_MS = 120_000;
/**
 * How long topics are waited for that the client does not know yet: as long as `send` does by its
 * defaults.
 */
const TOPICS_TIMEOUT_MS = 60_000;

/** Positions of a consumer group, committed with the records. */
export type GroupOffsets = RequestOf<"offsetCommit">;

export interface StoreOptions {
  /** From the first record stored to the commit; then the brokers roll back. */
  readonly timeoutMs: number;
  /** The SDK has chosen `timeoutMs`, so it starts again while the records advance. */
  readonly isIdleTimeout?: boolean | undefined;
  /** By the monotonic clock: until then brokers are asked again that do not answer. */
  readonly giveUpAtMs: number;
  readonly signal?: AbortSignalLike | undefined;
  /** With them the commit is asked for until its fate is known, however long that takes. */
  readonly offsets?: GroupOffsets | undefined;
  /** Receives the records that were dropped for their ids, or may yet be, after the commit. */
  readonly onDuplicate?: OnDuplicate;
  /** The records are those of several callers, so a failure is reported without long waits. */
  readonly isShared?: boolean;
}

/** A partition that a transaction has written to. */
export interface StoredPartition {
  readonly topic: string;
  readonly partition: number;
  /** The offset after the transaction's last record; -1 when the broker did not report it. */
  readonly endOffset: number;
}

interface WrittenPartition extends StoredPartition {
  readonly batches: readonly StoredBatch[];
}

interface SendOptions extends StoreOptions {
  /** Keeps the transaction open. */
  readonly renew: (() => void) | undefined;
}

/**
 * For one transaction: all that are idle may be forgotten after an hour, and a new one when its
 * connection breaks before anything is written.
 */
const PRODUCERS_MAX = 100;
/** A caller whose signal has aborted waits this long for the rollback. */
const ABORTED_ROLLBACK_MS = 1_000;
/** The members of a shared transaction wait this long for its rollback. */
const SHARED_ROLLBACK_MS = 250;
/**
 * The producer id of a shared transaction is not used for this long after a rollback. Its next
 * transaction would wait for a marker in the partition that has held up the shared one.
 */
const ID_REST_MS = 30_000;
const CONFLICT_PAUSE_MS = 50;
const CONFLICT_PAUSE_MS_MAX = 2_000;

const isDelayed = ({ schedule }: TakenRecord): boolean => schedule !== undefined;

export class TransactionStore {
  readonly #client: ClusterPort;
  readonly #partitioner: Partitioner;
  readonly #envelopes: Envelopes;
  readonly #warnings = new BrokerWarnings();
  /** The group whose offsets the transactions commit; null for none. */
  readonly #groupId: string | null;
  /**
   * Those that write none at the moment, the longest unused first: its partitions know best how its
   * last one ended.
   */
  #idle: Identity[] = [];
  #progressAtMs = Number.NEGATIVE_INFINITY;

  constructor(client: ClusterPort, groupId: string | null = null) {
    this.#client = client;
    this.#groupId = groupId;
    this.#partitioner = new StickyPartitioner(client.runtime.random);
    this.#envelopes = new Envelopes({
      client,
      partitioner: this.#partitioner,
      timeoutMs: TOPICS_TIMEOUT_MS,
      isIdleTimeout: true,
    });
  }

  /** When a slow upload last advanced, by the monotonic clock. */
  get progressAtMs(): number {
    return this.#progressAtMs;
  }

  /**
   * Stores and commits the records, or nothing.
   * @throws MillraceError `isDefinite(error)` returns whether the transaction is surely rolled back
   */
  async store(
    given: readonly TakenRecord[],
    options: StoreOptions,
  ): Promise<readonly StoredPartition[]> {
    const delayed = new Map<TakenRecord, Enclosed>();
    const records = given.some(isDelayed) ? await this.#enclose(given, options, delayed) : given;
    const written = await this.#commit(records, given, options);
    if (given.some(({ recordId }) => recordId !== undefined)) {
      const committed = { batches: written.flatMap(({ batches }) => batches), delayed };
      const services = { envelopes: this.#envelopes, logger: this.#client.runtime.logger };
      await reportDuplicates(committed, services, options.onDuplicate);
    }
    return written.map(({ endOffset, partition, topic }) => ({ topic, partition, endOffset }));
  }

  /** @param records the `given` ones, with envelopes in place of the delayed ones */
  async #commit(
    records: readonly TakenRecord[],
    given: readonly TakenRecord[],
    options: StoreOptions,
  ): Promise<readonly WrittenPartition[]> {
    const topics = await this.#topicsOf(records, options);
    for (let forgotten = 0, conflicts = 0; ; ) {
      const batches = batchesOf(records, topics, this.#partitioner);
      const producer =
        this.#takeKnown(options) ?? (await this.#newIdentity(options, given[0]?.topic));
      try {
        return await this.#storeAs(producer, batches, options);
      } catch (error) {
        for (const { topic } of given.filter(isDelayed)) {
          this.#envelopes.doubt(topic);
        }
        if (isMillraceError(error) && heldByOther.has(error.code) && !options.isShared) {
          await this.#yieldIds(error, conflicts++, options);
        } else if (++forgotten === PRODUCERS_MAX || !isForgotten(error)) {
          throw error;
        }
      }
    }
  }

  /**
   * @throws MillraceError why the records can never be stored: no such topic, no such partition,
   *   too large
   */
  async check(given: readonly TakenRecord[], options: StoreOptions): Promise<void> {
    const records = given.some(isDelayed) ? await this.#enclose(given, options) : given;
    batchesOf(records, await this.#topicsOf(records, options), this.#partitioner);
  }

  /** Returns the records, with envelopes in place of the delayed ones. `delayed` gets those. */
  async #enclose(
    records: readonly TakenRecord[],
    { signal }: StoreOptions,
    delayed?: Map<TakenRecord, Enclosed>,
  ): Promise<readonly TakenRecord[]> {
    const enclosed = records.map(async (record) => {
      if (record.schedule === undefined) {
        return record;
      }
      const result = await this.#envelopes.enclose(record, record.schedule);
      delayed?.set(result.envelope, result);
      return result.envelope;
    });
    try {
      return await underSignal(Promise.all(enclosed), signal);
    } catch (error) {
      throw nothingCommitted(error);
    }
  }

  async #storeAs(
    producer: Identity,
    batches: readonly PartitionBatches[],
    options: StoreOptions,
  ): Promise<readonly WrittenPartition[]> {
    const stored: WrittenPartition[] = [];
    const renew = options.isIdleTimeout ? renewalOf(this.#client, producer) : undefined;
    try {
      const sent = await Promise.allSettled(
        batches.map((each) => this.#sendAll(each, producer, { ...options, renew })),
      );
      for (const outcome of sent) {
        if (outcome.status === "rejected") {
          throw outcome.reason;
        }
        stored.push(outcome.value);
      }
      throwIfAborted(options.signal);
    } catch (error) {
      await this.#rollBack(producer, options);
      throw nothingCommitted(error);
    }
    const { offsets } = options;
    await this.#end(producer, true, offsets ? { offsets } : { timeoutMs: END_TIMEOUT_MS });
    return stored;
  }

  async #rollBack(producer: Identity, options: StoreOptions): Promise<void> {
    if (options.isShared) {
      // It goes on through a failover, because readers of the members' records wait behind it.
      const ended = this.#end(producer, false, { timeoutMs: END_TIMEOUT_MS, restsId: true });
      const { clock } = this.#client.runtime;
      await settlesWithin(
        ended.catch(() => undefined),
        clock,
        SHARED_ROLLBACK_MS,
      );
      return;
    }
    // It ends by its timeout if this cannot be said.
    const limitMs = options.signal?.aborted ? ABORTED_ROLLBACK_MS : options.timeoutMs;
    const timeoutMs = Math.min(limitMs, this.#patience(options).timeoutMs);
    await this.#end(producer, false, { timeoutMs }).catch(() => undefined);
  }

  async #topicsOf(
    records: readonly TakenRecord[],
    options: StoreOptions,
  ): Promise<ReadonlyMap<string, TopicMetadata>> {
    const topics = await this.#lookUp(records, options);
    const exceeding = records.filter((record) =>
      exceedsMetadata(record, topics.get(record.topic) as TopicMetadata),
    );
    if (exceeding.length === 0) {
      return topics;
    }
    const names = [...new Set(exceeding.map(({ topic }) => topic))];
    // The cached limits decide only if the cluster cannot be asked.
    await this.#client.metadata.refresh(names, { signal: options.signal }).catch(() => undefined);
    return this.#lookUp(records, options);
  }

  async #lookUp(
    records: readonly TakenRecord[],
    options: StoreOptions,
  ): Promise<ReadonlyMap<string, TopicMetadata>> {
    const { metadata } = this.#client;
    const patience = this.#patience(options);
    const timeoutMs = Math.min(TOPICS_TIMEOUT_MS, patience.timeoutMs);
    const names = new Set(records.map(({ topic }) => topic));
    const found = [...names].map(async (name) => {
      const topic = await this.#client.retry(
        () => metadata.topic(name, { signal: options.signal }),
        { ...patience, timeoutMs },
      );
      return [name, topic] as const;
    });
    try {
      return new Map(await Promise.all(found));
    } catch (error) {
      throw nothingCommitted(error);
    }
  }

  /** Pauses for a random time, in which another transaction with the same record ids or keys can end. */
  async #yieldIds(error: MillraceError, conflicts: number, options: StoreOptions): Promise<void> {
    const { clock, random } = this.#client.runtime;
    const pauseMs =
      1 + random.below(Math.min(CONFLICT_PAUSE_MS * 2 ** conflicts, CONFLICT_PAUSE_MS_MAX));
    if (pauseMs >= this.#patience(options).timeoutMs) {
      const { code, details, reason } = error;
      throw new MillraceError(code, reason, { cause: error, details, fatal: false });
    }
    // No connection may be open, and the caller waits for the outcome.
    await new Promise<void>((resolve) => clock.setTimer(pauseMs, resolve, { keepsAlive: true }));
  }

  /** How long something may be tried again. */
  #patience(options: StoreOptions) {
    const { giveUpAtMs, isIdleTimeout, signal } = options;
    const { clock } = this.#client.runtime;
    const idleAtMs = isIdleTimeout ? this.#progressAtMs + options.timeoutMs : giveUpAtMs;
    const timeoutMs = Math.max(0, Math.max(giveUpAtMs, idleAtMs) - clock.monotonicMs());
    return { signal, timeoutMs, isIdleTimeout, operation: "storing a transaction" };
  }

  #takeKnown({ timeoutMs }: { readonly timeoutMs: number }): Identity | undefined {
    const index = this.#idle.findIndex((each) => each.timeoutMs === timeoutMs);
    return index < 0 ? undefined : this.#idle.splice(index, 1)[0];
  }

  /** @param topic one that is to be written, for the text of errors */
  async #newIdentity(options: StoreOptions, topic: string | undefined): Promise<Identity> {
    const { timeoutMs } = options;
    const request = {
      transactionalId: null,
      producerId: -1,
      producerEpoch: -1,
      transactionTimeoutMs: timeoutMs,
      groupId: this.#groupId,
    };
    try {
      const { body } = await this.#client.retry(
        () =>
          this.#client.request("any", "initProducerId", request, {
            signal: options.signal,
            followedBy: "endTxn",
          }),
        this.#patience(options),
      );
      return { ...body, timeoutMs };
    } catch (error) {
      throw nothingCommitted(error, topic);
    }
  }

  /** One after the other: the leader takes them in this order only. */
  async #sendAll(
    batches: PartitionBatches,
    { producerEpoch, producerId }: Identity,
    options: SendOptions,
  ): Promise<WrittenPartition> {
    const { compute } = this.#client.runtime;
    const { builders, partition, records, topic } = batches;
    const stored: StoredBatch[] = [];
    let from = 0;
    let endOffset = -1;
    for (const bytes of encodeBatches(batches, { producerEpoch, producerId }, compute)) {
      const count = builders[stored.length]?.recordCount ?? 0;
      const own = records.slice(from, from + count);
      const send = () => this.#sendOne({ ...batches, records: own }, bytes, options);
      const outcome = await this.#client.retry(send, this.#patience(options));
      options.renew?.();
      stored.push({ ...outcome, records: own });
      from += count;
      endOffset = outcome.baseOffset < 0 ? -1 : outcome.baseOffset + count;
    }
    return { topic, partition, endOffset, batches: stored };
  }

  async #sendOne(
    { hasRecordIds: deduplicate, partition, records, topic }: PartitionBatches,
    bytes: Uint8Array,
    { isIdleTimeout, renew, signal, timeoutMs }: SendOptions,
  ): Promise<Omit<StoredBatch, "records">> {
    const { metadata, runtime } = this.#client;
    const onTransfer = (): void => {
      this.#progressAtMs = runtime.clock.monotonicMs();
      renew?.();
    };
    const { partitions, topicId } = await metadata.topic(topic, { signal });
    const leaderId = partitions[partition]?.leaderId;
    if (leaderId === undefined) {
      const message = `${topic} was created again without partition ${partition}; run the transaction again`;
      throw new MillraceError("UNKNOWN_TOPIC_OR_PARTITION", message, { retriable: false });
    }
    if (leaderId < 0) {
      throw new MillraceError("LEADER_NOT_AVAILABLE");
    }
    const leader = { nodeId: leaderId };
    const followedBy = deduplicate ? "findRecord" : "endTxn";
    const how = {
      records: [bytes],
      timeoutMs,
      isIdleTimeout,
      onTransfer,
      signal,
      followedBy,
    } as const;
    const expectations = expectationsOf(records);
    const targets = [{ topicId, partition, recordsLength: bytes.length }];
    const plain = {
      acks: -1,
      timeoutMs,
      deduplicate,
      knowsDiffers: deduplicate,
      partitions: targets,
    };
    const conditional = { topicId, partition, timeoutMs, deduplicate, expectations };
    const body =
      expectations.length === 0
        ? (await this.#client.request(leader, "produce", plain, how)).body
        : (await this.#client.request(leader, "produceExpecting", conditional, how)).body.response;
    const [entry] = body.partitions;
    if (entry !== undefined && entry.currentLeader !== null) {
      metadata.learnLeader(topicId, partition, entry.currentLeader);
    }
    if (entry === undefined) {
      const message = "the broker's response does not mention the partition";
      throw new MillraceError("PROTOCOL_VIOLATION", message);
    }
    if (entry.errorCode !== 0) {
      const error = errorFromItem(entry, { topic, partition });
      const { code, details } = error;
      if (code === "UNKNOWN_TOPIC_ID") {
        // Throws when it was deleted.
        await metadata.refresh([topic], { signal });
        await metadata.topic(topic, { signal });
      }
      if (heldByOther.has(code)) {
        // Two transactions may each hold an id or a key that the other waits for, so `store` starts again.
        throw new MillraceError(code, reasonOf(error), { retriable: false, details });
      }
      // A leader may learn of a new id a moment later than the client that got it.
      throw code === "UNKNOWN_PRODUCER_ID" || code === "UNKNOWN_TOPIC_ID"
        ? new MillraceError(code, reasonOf(error), { retriable: true, details })
        : error;
    }
    this.#warnings.log(this.#client.runtime.logger, [entry]);
    const duplicates = entry.duplicates ? decodeDuplicates(entry.duplicates) : undefined;
    return { baseOffset: entry.baseOffset, duplicates };
  }

  /** Asks until the response is there: the epoch makes it safe. */
  async #end(
    producer: Identity,
    committed: boolean,
    { offsets, restsId, timeoutMs }: Partial<StoreOptions> & { readonly restsId?: boolean },
  ): Promise<void> {
    const { producerEpoch, producerId } = producer;
    const request = { producerId, producerEpoch, committed, offsets: offsets ?? null };
    try {
      const { body } = await this.#client.retry(
        (_, remainingMs) => {
          // A commit's outcome is worth a whole request's wait. A rollback happens anyway.
          const limits = committed ? {} : { timeoutMs: remainingMs };
          return this.#client.request("any", "endTxn", request, limits);
        },
        { timeoutMs, isIdleTimeout: committed, operation: "ending a transaction" },
      );
      if (body.producerEpoch >= 0) {
        const release = (): void =>
          void this.#idle.push({ ...producer, producerEpoch: body.producerEpoch });
        if (restsId) {
          this.#client.runtime.clock.setTimer(ID_REST_MS, release);
        } else {
          release();
        }
      }
    } catch (error) {
      throw isMillraceError(error) && refusedCommits.has(error.code)
        ? nothingCommitted(error)
        : unknownEnd(error);
    }
  }
}

/**
 * The coordinator forgets a producer that wrote nothing for an hour, or has gone. Nothing was
 * stored: a new one takes its place.
 */
const isForgotten = (error: unknown): boolean =>
  isMillraceError(error) &&
  error.code === "INVALID_PRODUCER_ID_MAPPING" &&
  error.details["definite"] === true;

const heldByOther: ReadonlySet<string> = new Set(["KEY_PENDING", "RECORD_ID_PENDING"]);

/** The group did not take the positions, or the transaction was rolled back before. */
const refusedCommits: ReadonlySet<string> = new Set([
  "TRANSACTION_ABORTABLE",
  "FENCED_MEMBER_EPOCH",
  "UNKNOWN_MEMBER_ID",
  "UNKNOWN_TOPIC_ID",
  "NON_EMPTY_GROUP",
  "OFFSET_METADATA_TOO_LARGE",
]);

/** A batch that comes after the timeout meets the next epoch. */
const endedEarly: ReadonlySet<string> = new Set([
  "INVALID_PRODUCER_EPOCH",
  "TRANSACTION_ABORTABLE",
]);

/**
 * The same error, now marked to show that the transaction is surely rolled back, or never began.
 */
export function nothingCommitted(error: unknown, topic = "NAME"): MillraceError {
  const code = isMillraceError(error) ? error.code : "UNKNOWN_SERVER_ERROR";
  const isLate = endedEarly.has(code);
  return new MillraceError(
    isLate ? "TRANSACTION_ABORTABLE" : code,
    isLate
      ? "the brokers rolled the transaction back: it took longer than timeoutMs, its client lost a connection, or an operator aborted it; run it again"
      : `${withTopicName(reasonOf(error), topic)} (nothing is committed)`,
    {
      cause: error,
      fatal: false,
      retriable: isLate || (isMillraceError(error) && error.retriable),
      details: { ...(isMillraceError(error) ? error.details : {}), definite: true },
    },
  );
}

const unknownEnd = (error: unknown): MillraceError =>
  new MillraceError(
    isMillraceError(error) ? error.code : "UNKNOWN_SERVER_ERROR",
    `${reasonOf(error)} (the transaction may or may not be committed)`,
    { cause: error, fatal: false, retriable: false, details: { definite: false } },
  );
