// The due records of a lane that its topic refuses, because its settings changed after their send.
// They wait aside, where they can be cancelled, until the settings change again.

import {
  type Offset,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
  type RecordInput,
} from "@millrace/protocol";
import type { StallMonitor } from "@millrace/runtime/internal";

/** The settings of a topic that decide whether it takes a record. */
export interface TargetRules {
  readonly maxBytes: number;
  readonly requiresKey: boolean;
}

const operation = "delivering a delayed record";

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
  readonly #stalls: StallMonitor | undefined;
  /** The id of each record. */
  readonly #ids = new Map<Offset, string>();
  #rules = "";

  constructor(stalls: StallMonitor | undefined) {
    this.#stalls = stalls;
  }

  get isEmpty(): boolean {
    return this.#ids.size === 0;
  }

  add(offset: Offset, refusal: { id: string; problem: string; rules: TargetRules }): void {
    const { id: subject, problem, rules } = refusal;
    this.#ids.set(offset, subject);
    this.#rules = JSON.stringify(rules);
    const remedy = "change the topic's setting, or run millrace scheduled cancel";
    this.#stalls?.blocked({ operation, subject }, `${problem}: ${remedy}`);
  }

  delete(offset: Offset): void {
    const subject = this.#ids.get(offset);
    if (subject !== undefined) {
      this.#ids.delete(offset);
      this.#stalls?.resolved({ operation, subject });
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
