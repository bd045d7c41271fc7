// The records that were sent to one topic, with their order and their offsets. Every value is unique.

import { isDefinite } from "@millrace/client-producer";
import type { Simulation } from "@millrace/simulation";
import type { Ledger } from "../ledger/ledger.js";
import type { Stored } from "../site.js";
import { demand, type Fork, type Guarantee } from "./guarantees.js";
import { resultOf } from "./results.js";

interface LogPosition {
  readonly partition: number;
  readonly offset: number;
}

export interface Entry {
  readonly value: string;
  readonly key: string | null;
  /** The position among the topic's sends. */
  readonly number: number;
  readonly sentAtMs: number;
  /** Infinity without an acknowledgement. */
  acknowledgedAtMs: number;
  /** Known from the acknowledgement, or from the first look at the log. */
  place?: LogPosition | undefined;
  /** The reason why the log must not have the record. */
  absence?: "refused" | "lost" | "deleted";
}

const nameOf = ({ offset, partition }: LogPosition): string => `${partition}@${offset}`;

export class History {
  readonly topic: string;
  /** A later record with the same key may replace a record. */
  isCompacted = false;
  /** The number of records at the last look at the log. */
  readCount = 0;
  /** The offsets before which an operator has trimmed, by partition. */
  readonly starts = new Map<number, number>();
  readonly #simulation: Simulation;
  readonly #ledger: Ledger;
  readonly #entries = new Map<string | null, Entry>();

  constructor(simulation: Simulation, ledger: Ledger, topic: string) {
    this.#ledger = ledger;
    this.#simulation = simulation;
    this.topic = topic;
  }

  get sentCount(): number {
    return this.#entries.size;
  }

  entry(value: string | null): Entry | undefined {
    return this.#entries.get(value);
  }

  /** Notes a send and its outcome. A failure is no violation: faults and promotions cause some. */
  async track(
    { key = null, value }: { readonly key?: string | null; readonly value: string },
    outcome: Promise<LogPosition | undefined>,
  ): Promise<void> {
    const entry: Entry = {
      value,
      key,
      number: this.#entries.size,
      sentAtMs: this.#simulation.nowMs,
      acknowledgedAtMs: Number.POSITIVE_INFINITY,
    };
    this.#entries.set(value, entry);
    void this.#ledger.send({ topic: this.topic, key, value }, resultOf(outcome));
    try {
      entry.place = await outcome;
      entry.acknowledgedAtMs = this.#simulation.nowMs;
    } catch (error) {
      if (isDefinite(error)) {
        entry.absence = "refused";
      }
    }
  }

  /** Notes that an operator has deleted the topic. */
  clear(): void {
    this.#ledger.deleted(this.topic);
    this.starts.clear();
    for (const entry of this.#entries.values()) {
      entry.absence ??= "deleted";
    }
  }

  check(records: readonly Stored[]): void {
    this.#demandKept(this.#compare(records), "No acknowledged record is lost", Infinity);
  }

  /** Checks a log that continues the history, and gives up the records that it may lack. */
  fork(records: readonly Stored[], fork: Fork): { kept: Entry[]; lost: Entry[] } {
    const lost = this.#compare(records);
    this.#demandKept(lost, fork.guarantee, fork.safeBeforeMs);
    for (const entry of lost) {
      const { offset = 0, partition } = entry.place ?? {};
      const later = records.find((it) => it.partition === partition && it.offset > offset);
      const detail = `${entry.value} is lost before ${later?.value}`;
      demand(fork.guarantee, later === undefined || this.isCompacted, detail);
      entry.absence = "lost";
    }
    return { lost, kept: records.flatMap(({ value }) => this.#entries.get(value) ?? []) };
  }

  #demandKept(missing: readonly Entry[], guarantee: Guarantee, beforeMs: number): void {
    for (const { acknowledgedAtMs, place, value } of missing) {
      const detail = `${value} of ${Math.round(acknowledgedAtMs)} ms is not at ${place && nameOf(place)}`;
      demand(guarantee, acknowledgedAtMs >= beforeMs, detail);
    }
  }

  /** Checks the records that the log has, and returns the entries that it lacks. */
  #compare(records: readonly Stored[]): Entry[] {
    this.readCount = records.length;
    const found = new Set<Entry>();
    const newest = new Map<number, Entry>();
    for (const record of records) {
      const { partition, value } = record;
      const what = `${this.topic}-${nameOf(record)} has ${value}`;
      const entry = this.#entries.get(value);
      demand("Corruption is never served", entry !== undefined, `${what}, which was never sent`);
      if (entry === undefined) {
        continue;
      }
      const { absence, place = record } = entry;
      demand("Consumers read only committed records", !absence, `${what}, which was ${absence}`);
      demand("No record is stored twice", !found.has(entry), `${what} again`);
      const isInPlace = nameOf(place) === nameOf(record);
      demand("No acknowledged record is lost", isInPlace, `${what} of ${nameOf(place)}`);
      const previous = newest.get(partition) ?? entry;
      demand("Order is kept", previous.number <= entry.number, `${what} after ${previous.value}`);
      entry.place = place;
      found.add(entry);
      newest.set(partition, entry);
    }
    const isReplaced = ({ key, number }: Entry): boolean =>
      this.isCompacted && [...found].some((other) => other.key === key && other.number > number);
    const isTrimmed = ({ place }: Entry): boolean =>
      place !== undefined && place.offset < (this.starts.get(place.partition) ?? 0);
    return [...this.#entries.values()].filter(
      (entry) => !entry.absence && !found.has(entry) && !isReplaced(entry) && !isTrimmed(entry),
    );
  }
}
