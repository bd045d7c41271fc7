// The due records of a spool that its topic refuses, because its settings changed after their send.
// They wait aside, where they can be cancelled, until the settings change again.

import type { Offset } from "@millrace/protocol";
import type { ServerRuntime, Timer } from "@millrace/runtime";

const operation = "delivering a delayed record";
const RETRY_MS = 5_000;
const RETRY_MAX_MS = 600_000;

interface Refusal {
  /** The record's id, the name of its schedule, or its partition. */
  readonly subject: string;
  readonly problem: string;
  readonly remedy: string;
  /** A text that changes when the topic may judge the record differently. */
  readonly rules: string;
}

export class RefusedRecords {
  readonly #runtime: Pick<ServerRuntime, "clock" | "stalls">;
  readonly #onDue: () => void;
  /** The subject under which health names each record. */
  readonly #ids = new Map<Offset, string>();
  #rules = "";
  #retryMs = RETRY_MS;
  #retry: Timer | undefined;

  /** @param onDue called when `takeUnless` has records although the rules are the same */
  constructor(runtime: Pick<ServerRuntime, "clock" | "stalls">, onDue: () => void) {
    this.#runtime = runtime;
    this.#onDue = onDue;
  }

  get isEmpty(): boolean {
    return this.#ids.size === 0;
  }

  add(offset: Offset, { problem, remedy, rules, subject }: Refusal): void {
    this.#ids.set(offset, subject);
    this.#rules = rules;
    this.#runtime.stalls?.blocked({ operation, subject }, `${problem}: ${remedy}`);
  }

  has(offset: Offset): boolean {
    return this.#ids.has(offset);
  }

  /** For a refusal by another broker or by the registry, whose end this broker does not notice. */
  retryLater(maxMs = RETRY_MAX_MS): void {
    this.#retry ??= this.#runtime.clock.setTimer(Math.min(this.#retryMs, maxMs), () => {
      this.#retry = undefined;
      this.#retryMs = this.isEmpty ? RETRY_MS : Math.min(2 * this.#retryMs, RETRY_MAX_MS);
      this.#rules = "";
      this.#onDue();
    });
  }

  delete(offset: Offset): void {
    const subject = this.#ids.get(offset);
    if (subject !== undefined) {
      this.#ids.delete(offset);
      this.#runtime.stalls?.resolved({ operation, subject });
    }
  }

  /** Returns and forgets the records, unless these are the rules that have refused them. */
  takeUnless(rules: string | undefined): Offset[] {
    const offsets = rules === this.#rules ? [] : [...this.#ids.keys()];
    for (const offset of offsets) {
      this.delete(offset);
    }
    return offsets;
  }
}
