// Sends the rows of one round, so that no row overtakes a failed one of its key.

import { groupBy } from "@millrace/runtime";
import { defineQueue, type Millrace, type Producer } from "millrace";
import { Client, Queue } from "millrace/internal";
import type { OutgoingRow } from "./outbox-row.js";

export interface Outcome {
  readonly sent: OutgoingRow[];
  /** The first failed row of each key. The key's later rows are in neither list. */
  readonly failed: Map<OutgoingRow, unknown>;
}

/** The round's transaction stays open meanwhile, so an outage must end it. */
const SEND_TIMEOUT_MS = 10_000;
/** A key's rows go one at a time. With more than these, one transaction of Millrace is quicker. */
const CHAIN_MAX = 4;
/** A failed transaction, as for lack of a right, is not tried again for this long. */
const AFTER_FAILED_TRANSACTION_MS = 60_000;

export class RowSender implements AsyncDisposable {
  readonly #client: Millrace;
  readonly #producer: Producer;
  readonly #createdQueues = new Map<string, Promise<void>>();
  #transactsFromMs = Number.NEGATIVE_INFINITY;

  constructor(client: Millrace) {
    this.#client = client;
    this.#producer = client.producer({
      lingerMs: 0,
      maxBlockMs: SEND_TIMEOUT_MS,
      deliveryTimeoutMs: SEND_TIMEOUT_MS,
    });
  }

  async send(rows: readonly OutgoingRow[]): Promise<Outcome> {
    const chains = [
      ...groupBy(rows, ({ key, position, record }) =>
        key === null ? position : `${record.topic} ${key}`,
      ).values(),
    ];
    const outcome: Outcome = { sent: [], failed: new Map() };
    if (chains.some(({ length }) => length > CHAIN_MAX) && (await this.#sendTogether(rows))) {
      return { ...outcome, sent: [...rows] };
    }
    await Promise.all(chains.map((chain) => this.#sendChain(chain, outcome)));
    for (const { record } of outcome.failed.keys()) {
      // The queue may have been deleted.
      this.#createdQueues.delete(record.topic);
    }
    return outcome;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#producer.close({ timeoutMs: 0 });
  }

  async #sendChain(chain: readonly OutgoingRow[], { failed, sent }: Outcome): Promise<void> {
    for (const row of chain) {
      try {
        await this.#createQueueOf(row);
        await this.#producer.send(row.record);
        sent.push(row);
      } catch (error) {
        failed.set(row, error);
        return;
      }
    }
  }

  /** Resolves to false if the rows must go one at a time, which finds the refused ones. */
  async #sendTogether(rows: readonly OutgoingRow[]): Promise<boolean> {
    const { clock } = Client.clusterOf(this.#client).runtime;
    if (clock.monotonicMs() < this.#transactsFromMs) {
      return false;
    }
    try {
      await Promise.all(rows.map((row) => this.#createQueueOf(row)));
      await this.#client.transaction((tx) => {
        for (const { record } of rows) {
          tx.send(record);
        }
      });
      return true;
    } catch {
      this.#transactsFromMs = clock.monotonicMs() + AFTER_FAILED_TRANSACTION_MS;
      return false;
    }
  }

  async #createQueueOf({ queue, record: { topic } }: OutgoingRow): Promise<void> {
    if (queue !== undefined && !this.#createdQueues.has(topic)) {
      this.#createdQueues.set(topic, Queue.create(this.#client.queue(defineQueue(topic, queue))));
    }
    await this.#createdQueues.get(topic);
  }
}
