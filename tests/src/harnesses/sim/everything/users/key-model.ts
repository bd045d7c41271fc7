// The model of one key: a list that only grows. Every value is unique, so each read shows the order in
// which the writes took effect, and the model can judge the read at once.

import { demand, difference, type Fork } from "../guarantees.js";

const GUARANTEE = "A key is linearizable";

export interface Entry {
  readonly value: string;
  readonly version: string;
}

export interface Write {
  readonly values: readonly string[];
  /** The version that must come before its first value; "any" for a write without a condition. */
  readonly expect: string;
  acknowledgedAtMs?: number;
  /** The version that its acknowledgement has named. */
  version?: string | undefined;
  /** Why the key must not have its values. */
  absence?: "conflict" | "refused" | "lost";
}

const linesOf = (entries: readonly Entry[]): string[] =>
  entries.map(({ value, version }) => `${value} as ${version}`);

export class KeyModel {
  readonly key: string;
  /** The longest history that anybody has seen. */
  known: readonly Entry[] = [];
  readonly #writes = new Map<string, Write>();

  constructor(key: string) {
    this.key = key;
  }

  write(values: readonly string[], expect: string): Write {
    const write = { values, expect };
    for (const value of values) {
      this.#writes.set(value, write);
    }
    return write;
  }

  /** Call it before a read. The result judges the history that the read returns. */
  beginRead(): (entries: readonly Entry[]) => void {
    const { length } = this.known;
    const writes = [...this.#writes.values()];
    const due = writes.filter(
      ({ absence, acknowledgedAtMs }) => acknowledgedAtMs !== undefined && !absence,
    );
    const outdated = writes
      .filter(({ absence }) => absence === "conflict")
      .map(({ expect }) => expect);
    return (entries) => {
      this.see(entries);
      const values = new Set(entries.map(({ value }) => value));
      const version = entries.at(-1)?.version ?? "none";
      this.#demand(
        entries.length >= length,
        `a read has ${entries.length} of ${length} known records`,
      );
      this.#demand(
        !outdated.includes(version),
        `${version} has conflicted, and is still the version`,
      );
      for (const write of [...due, ...writes.filter((it) => values.has(it.values[0] as string))]) {
        this.#demand(
          write.values.every((value) => values.has(value)),
          `a read lacks one of ${write.values}`,
        );
      }
    };
  }

  /** Judges the beginning of the history, as a live reader has it. */
  see(entries: readonly Entry[]): void {
    const common = Math.min(entries.length, this.known.length);
    const found = difference(
      linesOf(entries.slice(0, common)),
      linesOf(this.known.slice(0, common)),
    );
    this.#demand(found === "", found);
    this.#demand(
      new Set(entries.map(({ value }) => value)).size === entries.length,
      `a value is stored twice: ${linesOf(entries)}`,
    );
    for (const [at, entry] of entries.entries()) {
      this.#judge(entry, entries[at - 1]);
    }
    this.known = entries.length > common ? [...entries] : this.known;
  }

  /** Continues with the history of a restored or promoted cluster, and returns the entries that it lacks. */
  fork(entries: readonly Entry[], { guarantee, safeBeforeMs }: Fork): Entry[] {
    const kept = new Map(entries.map(({ value, version }) => [value, version]));
    for (const [value, write] of this.#writes) {
      if (!kept.has(value)) {
        const { absence, acknowledgedAtMs = Number.POSITIVE_INFINITY } = write;
        demand(
          guarantee,
          absence !== undefined || acknowledgedAtMs >= safeBeforeMs,
          `${value} is lost`,
        );
        write.absence = "lost";
      }
    }
    for (const { value, version } of this.known) {
      this.#demand(
        (kept.get(value) ?? version) === version,
        `${value} has changed its version ${version} to ${kept.get(value)}`,
      );
    }
    const lost = this.known.filter(({ value }) => !kept.has(value));
    this.known = [];
    this.see(entries);
    return lost;
  }

  #judge({ value, version }: Entry, before: Entry | undefined): void {
    const write = this.#writes.get(value);
    this.#demand(
      write !== undefined && !write.absence,
      `it has ${value}, which was ${write?.absence ?? "never sent"}`,
    );
    const { expect, values, version: acknowledged = version } = write as Write;
    const place = values.indexOf(value);
    const follows =
      place > 0
        ? before?.value === values[place - 1]
        : expect === "any" || expect === (before?.version ?? "none");
    this.#demand(
      follows,
      `${value} expected ${expect}, and follows ${before?.value} as ${before?.version}`,
    );
    this.#demand(
      place < values.length - 1 || acknowledged === version,
      `${value} was acknowledged as ${acknowledged}, and is ${version}`,
    );
  }

  #demand(isKept: boolean, detail: string): void {
    demand(GUARANTEE, isKept, `key ${this.key}: ${detail}`);
  }
}
