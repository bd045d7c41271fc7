// The due records of a lane that its topic refuses, because its settings changed after their send.
// They wait aside, where they can be cancelled, until the settings change again.

import {
  type Offset,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
  type RecordInput,
} from "@millrace/protocol";
import type { ServerRuntime, Timer } from "@millrace/runtime";

/** The settings of a topic that decide whether it takes a record. */
export interface TargetRules {
  readonly maxBytes: number;
  readonly requiresKey: boolean;
  readonly checksSchemas: boolean;
}

const operation = "delivering a delayed record";
const RETRY_MS = 5_000;
const RETRY_MAX_MS = 600_000;

/** Returns why the topic refuses the record; undefined if it takes it. */
export function refusalOf(
  record: Omit<RecordInput, "timestamp">,
  { maxBytes, requiresKey }: TargetRules,
): string | undefined {
  const bytes =
    RECORD_BATCH_HEADER_BYTES + RecordBatchBuilder.estimateBytes({ ...record, timestamp: 0 });
  if (bytes > maxBytes) {
    return `it has ${bytes} bytes, more than max.message.bytes or segment.bytes allows`;
  }
  return record.key === null && requiresKey
    ? "it has no key, and the topic is compacted"
    : undefined;
}

export class RefusedRecords {
  readonly #runtime: Pick<ServerRuntime, "clock" | "stalls">;
  readonly #onDue: () => void;
  /** The id of each record. */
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

  add(
    offset: Offset,
    refusal: { id: string; problem: string; rules: TargetRules | undefined },
  ): void {
    const { id: subject, problem, rules } = refusal;
    this.#ids.set(offset, subject);
    this.#rules = JSON.stringify(rules);
    const remedy = "change the topic's setting, or run millrace scheduled cancel";
    this.#runtime.stalls?.blocked({ operation, subject }, `${problem}: ${remedy}`);
  }

  has(offset: Offset): boolean {
    return this.#ids.has(offset);
  }

  /** For a refusal by another broker or by the registry, whose end this broker does not notice. */
  retryLater(): void {
    this.#retry ??= this.#runtime.clock.setTimer(this.#retryMs, () => {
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
  takeUnless(rules: TargetRules | undefined): Offset[] {
    const offsets = JSON.stringify(rules) === this.#rules ? [] : [...this.#ids.keys()];
    for (const offset of offsets) {
      this.delete(offset);
    }
    return offsets;
  }
}
