// Sends the rows of one round, so that no row overtakes a failed one of its key.

import { isMillraceError } from "@millrace/protocol";
import { settlesWithin } from "@millrace/runtime";
import { defineQueue, type Millrace, type Producer } from "millrace";
import { Client, Queue } from "millrace/internal";
import type { OutgoingRow } from "./outbox-row.js";

export interface Outcome {
  readonly sent: OutgoingRow[];
  /** The refused jobs, and the first other failed row of each key. The key's later rows are in neither list. */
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

const REFUSALS = /TOO_LARGE$|^INVALID_(ARGUMENT|CONFIG_VALUE|RECORD|TIMESTAMP)$/;

/** Whether a queue refuses this job for its content. A queue promises no order, so the key's other jobs may pass. */
export const isRefusedJob = ({ queue }: OutgoingRow, error: unknown): boolean =>
  queue !== undefined && isMillraceError(error) && REFUSALS.test(error.code);

export class RowSender implements AsyncDisposable {
  readonly #client: Millrace;
  #producer: Producer | undefined;
  readonly #createdQueues = new Map<string, Promise<void>>();
  /** It doubles while no row is stored, because the brokers may just be slow. */
  #patienceMs = PATIENCE_MS;
  #transactsFromMs = Number.NEGATIVE_INFINITY;

  constructor(client: Millrace) {
    this.#client = client;
  }

  async send(rows: readonly OutgoingRow[]): Promise<Outcome> {
    if (rows.length === 0) {
      return { sent: [], failed: new Map() };
    }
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

  /** Ends the sends that are under way. */
  async [Symbol.asyncDispose](): Promise<void> {
    const producer = this.#producer;
    this.#producer = undefined;
    await producer?.close({ timeoutMs: 0 }).catch(() => undefined);
  }

  /** A send that is given up may have arrived. The topic then drops its repeat by the row's id. */
  async #sendChains(chains: readonly (readonly OutgoingRow[])[]): Promise<Outcome> {
    const { clock } = Client.clusterOf(this.#client).runtime;
    const { failed, sent }: Outcome = { sent: [], failed: new Map() };
    const late = new Error(`no broker has stored the row within ${this.#patienceMs} ms`);
    this.#producer ??= this.#client.producer({
      lingerMs: 0,
      maxBlockMs: SEND_TIMEOUT_MS,
      deliveryTimeoutMs: SEND_TIMEOUT_MS,
    });
    const producer = this.#producer;
    let hasEnded = false;
    let isGivenUp = false;
    const sending = Promise.all(
      chains.map(async (chain) => {
        for (const row of chain) {
          failed.set(row, late);
          try {
            await this.#createQueueOf(row);
            await producer.send(row.record);
          } catch (error) {
            failed.set(row, error);
            if (isRefusedJob(row, error)) {
              continue;
            }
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
    const outcome = { sent, failed: new Map(failed) };
    if (isGivenUp) {
      this.#transactsFromMs = clock.monotonicMs() + AFTER_FAILED_TRANSACTION_MS;
      // A job that waited in the producer could otherwise arrive after its removal.
      await this[Symbol.asyncDispose]();
    }
    this.#patienceMs =
      sent.length > 0
        ? PATIENCE_MS
        : Math.min((isGivenUp ? 2 : 1) * this.#patienceMs, 2 * SEND_TIMEOUT_MS);
    return outcome;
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
