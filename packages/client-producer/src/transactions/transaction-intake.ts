// Gets a transaction's records ready for their partitions: it looks up their topics, puts delayed
// records into envelopes, and finds those that can never be stored.

import { type TopicMetadata, throwForKeys, underSignal } from "@millrace/client-core";
import type { MillraceError } from "@millrace/protocol";
import type { ClusterPort } from "../cluster-port.js";
import { type Enclosed, Envelopes } from "../intake/envelopes.js";
import { choosePartition, StickyPartitioner } from "../intake/partitioner.js";
import { awaitsClock, correctSlowClock } from "../intake/slow-clock.js";
import { exceedsMetadata } from "../intake/stale-metadata.js";
import type { TakenRecord } from "../intake/taken-record.js";
import type { Failure } from "./blame.js";
import type { RetryLimit, StoreOptions } from "./store-options.js";
import { isOversized, oversizeProblem, type Write } from "./transaction-batches.js";
import { nothingCommitted } from "./transaction-errors.js";

/** How long unknown topics are waited for: as long as `send` does by its defaults. */
const TOPICS_TIMEOUT_MS = 60_000;

type Topics = ReadonlyMap<string, TopicMetadata>;

export interface Inspection {
  readonly topics: Topics;
  /** One for each record that its topic cannot take. */
  readonly failures: readonly Failure[];
}

export const isDelayed = ({ schedule }: TakenRecord): boolean => schedule !== undefined;

export class TransactionIntake {
  readonly partitioner: StickyPartitioner;
  readonly envelopes: Envelopes;
  readonly #client: ClusterPort;
  readonly #limit: RetryLimit;

  constructor(client: ClusterPort, limit: RetryLimit) {
    this.#client = client;
    this.#limit = limit;
    this.partitioner = new StickyPartitioner(client.runtime.random);
    this.envelopes = new Envelopes({
      client,
      partitioner: this.partitioner,
      timeoutMs: TOPICS_TIMEOUT_MS,
      isIdleTimeout: true,
    });
  }

  /** Returns the writes, with envelopes in place of the delayed records. `delayed` gets those. */
  async enclose(
    writes: readonly Write[],
    { signal }: StoreOptions,
    delayed?: Map<TakenRecord, Enclosed>,
  ): Promise<readonly Write[]> {
    const enclose = async (record: TakenRecord): Promise<TakenRecord> => {
      if (record.schedule === undefined) {
        return record;
      }
      const result = await this.envelopes.enclose(record, record.schedule);
      delayed?.set(result.envelope, result);
      return result.envelope;
    };
    try {
      return await underSignal(
        Promise.all(writes.map((write) => Promise.all(write.map(enclose)))),
        signal,
      );
    } catch (error) {
      throw nothingCommitted(error);
    }
  }

  /** @throws MillraceError for a topic that cannot be looked up */
  async inspect(writes: readonly Write[], options: StoreOptions): Promise<Inspection> {
    let topics = await this.#lookUp(writes, options);
    const { brokerClock } = this.#client;
    if (writes.some((write) => write.some((record) => awaitsClock(record, brokerClock)))) {
      await brokerClock?.renew();
    }
    for (const write of writes) {
      for (const record of write) {
        correctSlowClock(record, brokerClock);
      }
    }
    const topicOf = (record: TakenRecord): TopicMetadata =>
      topics.get(record.topic) as TopicMetadata;
    const isDoubtful = (record: TakenRecord): boolean =>
      exceedsMetadata(record, topicOf(record)) ||
      (record.appendId !== undefined && isOversized(record, topicOf(record))) ||
      (record.partition !== undefined &&
        topicOf(record).partitions[record.partition] === undefined);
    const failures: Failure[] = [];
    if (!writes.some((write) => write.some(isDoubtful))) {
      return { topics, failures };
    }
    // The cached limits decide only if the cluster cannot be asked.
    await this.#client.metadata
      .refresh([...topics.keys()], { signal: options.signal })
      .catch(() => undefined);
    topics = await this.#lookUp(writes, options);
    for (const record of writes.flat().filter(isDoubtful)) {
      const error = await this.#problemOf(record, topicOf(record), options);
      if (error !== undefined) {
        failures.push({ error, records: [record], isExact: true });
      }
    }
    return { topics, failures };
  }

  async #problemOf(
    record: TakenRecord,
    topic: TopicMetadata,
    options: StoreOptions,
  ): Promise<MillraceError | undefined> {
    try {
      choosePartition(record, topic.partitions, this.partitioner);
    } catch (error) {
      return error as MillraceError;
    }
    return await oversizeProblem(record, topic, options, this.#client.runtime.compute);
  }

  async #lookUp(writes: readonly Write[], options: StoreOptions): Promise<Topics> {
    const { metadata } = this.#client;
    const limit = this.#limit(options);
    const timeoutMs = Math.min(TOPICS_TIMEOUT_MS, limit.timeoutMs);
    const names = new Set<string>();
    for (const write of writes) {
      for (const { topic } of write) {
        names.add(topic);
      }
    }
    const appendsTo = (name: string): boolean =>
      writes.flat().some(({ expect, topic }) => topic === name && expect !== undefined);
    const found = [...names].map(async (name) => {
      const topic = await this.#client
        .retry(() => metadata.topic(name, { signal: options.signal }), { ...limit, timeoutMs })
        .catch((error: unknown) => (appendsTo(name) ? throwForKeys(error) : Promise.reject(error)));
      return [name, topic] as const;
    });
    try {
      return new Map(await Promise.all(found));
    } catch (error) {
      throw nothingCommitted(error);
    }
  }
}
