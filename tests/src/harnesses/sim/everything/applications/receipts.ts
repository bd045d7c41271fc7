// Sends the same record ids again and again: from two producers and in transactions, before and
// after the topic gets a partition, and in every cluster that becomes the active one.

import { Millrace, type RecordMetadata } from "millrace";
import { logging, type Planted } from "../../cluster/planted-bugs.js";
import type { Site } from "../../site.js";
import { countValues, demand, type Fork } from "../guarantees.js";
import { resultOf } from "../results.js";
import { Application, type Run } from "./application.js";

export const RECEIPTS = "receipts";
const GUARANTEE = "A record id is stored once";
const GROWS_AFTER_MS = 3_000;

/** A new leader begins with an empty index. */
export const forgetsRecordIds: Planted = {
  changeBroker: logging((log) => ({ searchStart: () => Promise.resolve(log.logEndOffset) })),
};

interface Acknowledgement {
  readonly recordId: string;
  readonly atMs: number;
  /** Undefined for a transaction. */
  readonly sent: RecordMetadata | undefined;
}

export class Receipts extends Application {
  #acknowledged: Acknowledgement[] = [];
  #count = 0;
  #mayGrow = true;

  override fork({ safeBeforeMs }: Fork): void {
    this.#acknowledged = this.#acknowledged.filter(({ atMs }) => atMs < safeBeforeMs);
  }

  override async check(site: Site): Promise<void> {
    const records = await site.records(RECEIPTS);
    for (const [recordId, count] of countValues(records)) {
      demand(GUARANTEE, count === 1, `${recordId} is stored ${count} times`);
    }
    const firsts = new Set<string>();
    for (const { recordId, sent } of this.#acknowledged) {
      const stored = records.find(({ value }) => value === recordId);
      demand(GUARANTEE, stored !== undefined, `${recordId} is acknowledged, and not stored`);
      if (sent !== undefined) {
        const isThere = sent.partition === stored?.partition && sent.offset === stored.offset;
        demand(GUARANTEE, isThere, `${recordId} is not at ${sent.partition}@${sent.offset}`);
      }
      if (sent?.duplicate === false) {
        demand(GUARANTEE, !firsts.has(recordId), `two sends of ${recordId} were the first`);
        firsts.add(recordId);
      }
    }
  }

  protected async run({ runtime, signal, site }: Run): Promise<void> {
    const connect = (): Millrace => new Millrace({ runtime, bootstrap: site.host.urls });
    const [one, other] = [connect(), connect()];
    const sending = [one.producer(), other.producer()].map((producer) =>
      this.repeat(signal, 1_200, () =>
        Promise.all(this.#draw().map((it) => this.#track(it.recordId, producer.send(it)))),
      ),
    );
    const commit = (): Promise<unknown> => {
      const records = this.#draw();
      const outcome = one.transaction(({ send }) => void records.forEach(send));
      return Promise.all(records.map(({ recordId }) => this.#track(recordId, outcome)));
    };
    // These two share a commit.
    const committing = this.repeat(signal, 2_500, () => Promise.all([commit(), commit()]));
    await Promise.all([...sending, committing, this.#growOnce(other)]);
  }

  async #growOnce(client: Millrace): Promise<void> {
    const grows = this.#mayGrow && this.simulation.random.below(2) === 0;
    this.#mayGrow = false;
    if (grows) {
      await this.simulation.sleep(GROWS_AFTER_MS);
      await client
        .admin()
        .createPartitions(RECEIPTS, 2, { allowReordering: true })
        .catch(() => undefined);
    }
  }

  /** Returns the records of a new id, a recent one and any one. */
  #draw(): { topic: string; value: string; recordId: string }[] {
    const { random } = this.simulation;
    const newest = this.#count++;
    return [newest, Math.max(0, newest - random.below(3)), random.below(this.#count)]
      .map((number) => `receipt-${number}`)
      .map((recordId) => ({ topic: RECEIPTS, value: recordId, recordId }));
  }

  /** A failure is no violation: faults, promotions and older brokers cause some. */
  async #track(recordId: string, outcome: Promise<RecordMetadata | undefined>): Promise<void> {
    const sending = { topic: RECEIPTS, value: recordId, id: recordId };
    void this.checker.ledger.send(sending, resultOf(outcome));
    await outcome.then(
      (sent) => this.#acknowledged.push({ recordId, sent, atMs: this.simulation.nowMs }),
      () => undefined,
    );
  }
}
