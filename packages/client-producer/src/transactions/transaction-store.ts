// The steps of one commit: it waits until its partitions can be written, sends their batches, and asks
// the coordinator to commit. After a rollback it starts again, or reports which writes are refused.

import { abortedError, type TopicMetadata } from "@millrace/client-core";
import type { MillraceError } from "@millrace/protocol";
import type { ClusterPort } from "../cluster-port.js";
import type { Enclosed } from "../intake/envelopes.js";
import type { TakenRecord } from "../intake/taken-record.js";
import { blamesOf, type Failure, isCausedByRecord, type Refusal } from "./blame.js";
import { ConflictScreen } from "./conflict-screen.js";
import { hasAppendId } from "./key-appends.js";
import {
  PartitionWriter,
  type StoredPartition,
  type WrittenPartition,
} from "./partition-writer.js";
import { ProducerIds } from "./producer-ids.js";
import { renewalOf } from "./renewal.js";
import type { RetryLimit, StoreOptions } from "./store-options.js";
import { type PartitionRecords, place, type Write } from "./transaction-batches.js";
import { reportDuplicates } from "./transaction-duplicates.js";
import { nothingCommitted } from "./transaction-errors.js";
import { isDelayed, TransactionIntake } from "./transaction-intake.js";

/**
 * For one transaction: all that are idle may be forgotten after an hour, and a new one when its
 * connection breaks before anything is written.
 */
const PRODUCERS_MAX = 100;
const RESTART_PAUSE_MS = 50;
const RESTART_PAUSE_MS_MAX = 2_000;

export type StoreResult<Stored = StoredPartition> =
  { readonly stored: readonly Stored[] } | Refusal;

/** The outcome of one transaction of the brokers. With failures it is rolled back. */
interface Attempt {
  readonly stored: readonly WrittenPartition[];
  readonly failures: readonly Failure[];
}

export class TransactionStore {
  readonly #client: ClusterPort;
  readonly #intake: TransactionIntake;
  readonly #screen: ConflictScreen;
  readonly #ids: ProducerIds;
  readonly #writer: PartitionWriter;

  /** @param groupId the group whose offsets the transactions commit */
  constructor(client: ClusterPort, groupId: string | null = null) {
    this.#client = client;
    this.#intake = new TransactionIntake(client, this.#limit);
    this.#screen = new ConflictScreen(client);
    this.#ids = new ProducerIds(client, groupId, this.#limit);
    this.#writer = new PartitionWriter(client, this.#limit);
  }

  /** When a slow upload last advanced, by the monotonic clock. */
  get progressAtMs(): number {
    return this.#writer.progressAtMs;
  }

  /**
   * Stores and commits all writes, or nothing. Resolves to a refusal if some of them are the cause.
   * @throws MillraceError `isDefinite(error)` returns whether the transaction is surely rolled back
   */
  async store(given: readonly Write[], options: StoreOptions): Promise<StoreResult> {
    const { envelopes } = this.#intake;
    const delayed = new Map<TakenRecord, Enclosed>();
    const hasDelayed = given.some((write) => write.some(isDelayed));
    const writes = hasDelayed ? await this.#intake.enclose(given, options, delayed) : given;
    let result: StoreResult<WrittenPartition> | undefined;
    try {
      result = await this.#commit(writes, options, given[0]?.[0]?.topic);
    } finally {
      if (result === undefined || "error" in result) {
        for (const { topic } of delayed.values()) {
          envelopes.doubt(topic);
        }
      }
    }
    const hasIds = given.some((write) => write.some(({ recordId }) => recordId !== undefined));
    if ("stored" in result && hasIds && !options.isTrial) {
      const committed = { batches: result.stored.flatMap(({ batches }) => batches), delayed };
      const services = { envelopes, logger: this.#client.runtime.logger };
      await reportDuplicates(committed, services, options.onDuplicate);
    }
    return result;
  }

  /**
   * @throws MillraceError why the records can never be stored: no such topic, no such partition,
   *   too large
   */
  async check(write: Write, options: StoreOptions): Promise<void> {
    const writes = write.some(isDelayed) ? await this.#intake.enclose([write], options) : [write];
    const [failure] = (await this.#intake.inspect(writes, options)).failures;
    if (failure !== undefined) {
      throw failure.error;
    }
  }

  /** @param topic one that the caller has named, for the text of errors */
  async #commit(
    writes: readonly Write[],
    options: StoreOptions,
    topic: string | undefined,
  ): Promise<StoreResult<WrittenPartition>> {
    let hasSeenIds = false;
    for (let forgotten = 0, restarts = 0; ;) {
      const { failures, stored } = await this.#attempt(writes, options, topic);
      if (failures.length === 0) {
        return { stored };
      }
      this.#screen.note(failures);
      if (failures.some(isForgotten) && ++forgotten < PRODUCERS_MAX) {
        continue;
      }
      const decisive = decisiveOf(failures, writes, options);
      const [first] = decisive;
      if (first === undefined) {
        await this.#pause(
          (failures.find((it) => it.startsAgain) as Failure).error,
          restarts++,
          options,
        );
        continue;
      }
      const blames = blamesOf(writes, decisive);
      const hasSomeIds =
        writes.length === 1 && blames[0]?.kind === "refused" && decisive.some(hasRepeats);
      if (hasSeenIds || !hasSomeIds) {
        return { error: nothingCommitted(first.error), blames };
      }
      // The same transaction of another client may have committed between two of the checks.
      hasSeenIds = true;
    }
  }

  async #attempt(
    writes: readonly Write[],
    options: StoreOptions,
    topic: string | undefined,
  ): Promise<Attempt> {
    const { failures: misfits, topics } = await this.#intake.inspect(writes, options);
    if (misfits.length > 0) {
      return { stored: [], failures: misfits };
    }
    let placed = place(writes, topics, this.#intake.partitioner);
    const obstacles = this.#obstaclesOf(placed);
    if (obstacles.length > 0 && options.isShared) {
      return { stored: [], failures: obstacles };
    }
    if (obstacles.length > 0 || options.permit?.isHeld === false) {
      placed = await this.#whenWritable(writes, topics, options);
    }
    const conflicts = this.#screen.isWorthwhile(writes)
      ? await this.#screen.check(writes, placed, options)
      : [];
    return conflicts.length > 0
      ? { stored: [], failures: conflicts }
      : await this.#transact(placed, options, topic);
  }

  async #transact(
    placed: readonly PartitionRecords[],
    options: StoreOptions,
    topic: string | undefined,
  ): Promise<Attempt> {
    const producer = this.#ids.takeIdle(options) ?? (await this.#ids.create(options, topic));
    const renew = options.isIdleTimeout ? renewalOf(this.#client, producer) : undefined;
    const results = await Promise.all(
      placed.map((each) => this.#writer.write(each, { producer, options, renew })),
    );
    const failures = results.filter((result) => "error" in result);
    const { isShared = false, isTrial, signal } = options;
    if (signal?.aborted && failures.length === 0) {
      failures.push({ error: abortedError(signal), records: [] });
    }
    if (failures.length === 0 && !isTrial) {
      await this.#ids.commit(producer, options);
    } else {
      const restsId = failures.some(({ isUnanswered }) => isUnanswered);
      const isBrief = isShared || failures.some((it) => it.isUnanswered && it.startsAgain);
      await this.#ids.rollBack(producer, options, { isBrief, restsId });
    }
    return { stored: results.filter((result) => "batches" in result), failures };
  }

  #obstaclesOf(placed: readonly PartitionRecords[]): Failure[] {
    return placed.flatMap((each) => {
      const error = this.#writer.obstacleOf(each);
      return error === undefined ? [] : { error, records: each.records, startsAgain: true };
    });
  }

  /** Waits without a permit and without an open transaction, so it holds up no writer and no reader. */
  async #whenWritable(
    writes: readonly Write[],
    known: ReadonlyMap<string, TopicMetadata>,
    options: StoreOptions,
  ): Promise<PartitionRecords[]> {
    const { signal, permit } = options;
    const attempt = async (): Promise<PartitionRecords[]> => {
      permit?.release();
      const found = await Promise.all(
        [...known.keys()].map((name) => this.#client.metadata.topic(name, { signal })),
      );
      await permit?.acquire();
      const placed = place(
        writes,
        new Map(found.map((topic) => [topic.name, topic])),
        this.#intake.partitioner,
      );
      const [obstacle] = this.#obstaclesOf(placed);
      if (obstacle !== undefined) {
        permit?.release();
        throw obstacle.error;
      }
      return placed;
    };
    try {
      return await this.#client.retry(attempt, this.#limit(options));
    } catch (error) {
      throw nothingCommitted(error);
    }
  }

  /** Pauses for a random time, in which another transaction with the same record ids or keys can end. */
  async #pause(error: MillraceError, restarts: number, options: StoreOptions): Promise<void> {
    const { clock, random } = this.#client.runtime;
    const pauseMs =
      1 + random.below(Math.min(RESTART_PAUSE_MS * 2 ** restarts, RESTART_PAUSE_MS_MAX));
    if (pauseMs >= this.#limit(options).timeoutMs) {
      throw nothingCommitted(error);
    }
    options.permit?.release();
    // No connection may be open, and the caller waits for the outcome.
    await new Promise<void>((resolve) => clock.setTimer(pauseMs, resolve, { keepsAlive: true }));
  }

  readonly #limit: RetryLimit = (options) => {
    const { giveUpAtMs, isIdleTimeout, signal } = options;
    const { clock } = this.#client.runtime;
    const idleAtMs = isIdleTimeout ? this.progressAtMs + options.timeoutMs : giveUpAtMs;
    const timeoutMs = Math.max(0, Math.max(giveUpAtMs, idleAtMs) - clock.monotonicMs());
    return { signal, timeoutMs, isIdleTimeout, operation: "storing a transaction" };
  };
}

/**
 * The coordinator forgets a producer that wrote nothing for an hour, or has gone. Nothing was
 * stored: a new one takes its place.
 */
const isForgotten = ({ error }: Failure): boolean => error.code === "INVALID_PRODUCER_ID_MAPPING";

const hasRepeats = ({ repeated = [] }: Failure): boolean => repeated.length > 0;

/**
 * Returns the failures by which the writes are judged; none if the commit has to start again.
 * @throws MillraceError a failure that no single write has caused
 */
function decisiveOf(
  failures: readonly Failure[],
  writes: readonly Write[],
  { isShared }: StoreOptions,
): readonly Failure[] {
  const general = failures.find((failure) => !failure.startsAgain && !isCausedByRecord(failure));
  if (general !== undefined) {
    throw nothingCommitted(general.error);
  }
  const refusals = failures.filter(isCausedByRecord);
  if (isShared || refusals.length === failures.length) {
    return failures;
  }
  // A partition that has given no response may have the append ids.
  return writes.some((write) => write.some(hasAppendId)) ? [] : refusals;
}
