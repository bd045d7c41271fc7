// Sends the rows of one round, so that no row overtakes a failed one of its key.

import { settlesWithin } from "@millrace/runtime";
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
/** A round ends when no row was stored for this long, so that an offline partition stops no other. */
const PATIENCE_MS = 1_000;
/** A key's rows go one at a time. With more than these, one transaction of Millrace is quicker. */
const CHAIN_MAX = 4;
/** A failed transaction, as for lack of a right, is not tried again for this long. */
const AFTER_FAILED_TRANSACTION_MS = 60_000;

export class RowSender implements AsyncDisposable {
  readonly #client: Millrace;
  readonly #producer: Producer;
  readonly #createdQueues = new Map<string, Promise<void>>();
  /** It doubles while no row is stored, because the brokers may just be slow. */
  #patienceMs = PATIENCE_MS;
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
      ...Map.groupBy(rows, ({ key, position, record }) =>
        key === null ? position : `${record.topic} ${key}`,
      ).values(),
    ];
    if (chains.some(({ length }) => length > CHAIN_MAX) && (await this.#sendTogether(rows))) {
      return { sent: [...rows], failed: new Map() };
    }
    const outcome = await this.#sendChains(chains);
    for (const { record } of outcome.failed.keys()) {
      // The queue may have been deleted.
      this.#createdQueues.delete(record.topic);
    }
    return outcome;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#producer.close({ timeoutMs: 0 });
  }

  /** A send that is given up may still arrive. The topic then drops its repeat by the row's id. */
  async #sendChains(chains: readonly (readonly OutgoingRow[])[]): Promise<Outcome> {
    const { clock } = Client.clusterOf(this.#client).runtime;
    const { failed, sent }: Outcome = { sent: [], failed: new Map() };
    const late = new Error(`no broker has stored the row within ${this.#patienceMs} ms`);
    let hasEnded = false;
    let isGivenUp = false;
    const sending = Promise.all(
      chains.map(async (chain) => {
        for (const row of chain) {
          failed.set(row, late);
          try {
            await this.#createQueueOf(row);
            await this.#producer.send(row.record);
          } catch (error) {
            failed.set(row, error);
            return;
          }
          if (isGivenUp) {
            return;
          }
          failed.delete(row);
          sent.push(row);
        }
      }),
    );
    for (let count = -1; !hasEnded && count < sent.length;) {
      count = sent.length;
      hasEnded = await settlesWithin(sending, clock, this.#patienceMs);
    }
    isGivenUp = !hasEnded;
    if (isGivenUp) {
      this.#transactsFromMs = clock.monotonicMs() + AFTER_FAILED_TRANSACTION_MS;
    }
    this.#patienceMs =
      sent.length > 0
        ? PATIENCE_MS
        : Math.min((isGivenUp ? 2 : 1) * this.#patienceMs, 2 * SEND_TIMEOUT_MS);
    return { sent, failed: new Map(failed) };
  }

  /** Resolves to false if the rows must go one at a time, which finds the refused ones. */
  async #sendTogether(rows: readonly OutgoingRow[]): Promise<boolean> {
    const { clock } = Client.clusterOf(this.#client).runtime;
    if (clock.monotonicMs() < this.#transactsFromMs) {
      return false;
    }
    try {
      await Promise.all(rows.map((row) => this.#createQueueOf(row)));
      await this.#client.transaction(
        (tx) => {
          for (const { record } of rows) {
            tx.send(record);
          }
        },
        { signal: AbortSignal.timeout(SEND_TIMEOUT_MS) },
      );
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
