// The stored records of a join of two streams. Each side keeps them in buckets of the join's time
// span, so a record reads at most three buckets of the other side:
//
//   SIDE BUCKET|KEY        the number of records in the bucket
//   SIDE BUCKET.INDEX|KEY  one record: `TIMESTAMP,VALUE`, behind "?" while it awaits a partner
//
// The entries of a bucket are due when only late records could reach the bucket.

import type { OperatorState } from "../state/operator-state.js";

const UNMATCHED = "?";

interface Span {
  readonly withinMs: number;
  readonly graceMs: number;
}

interface StoredRecord {
  readonly timestamp: number;
  readonly text: string;
}

function parse(stored: string): StoredRecord {
  const comma = stored.indexOf(",");
  const timestamp = Number(stored.slice(stored.startsWith(UNMATCHED) ? 1 : 0, comma));
  return { timestamp, text: stored.slice(comma + 1) };
}

export class JoinBuffer {
  readonly #state: OperatorState;
  readonly #withinMs: number;
  readonly #bucketMs: number;
  /** The time after a record at which it is late, and at which its window has closed. */
  readonly #keepMs: number;

  constructor(state: OperatorState, { withinMs, graceMs }: Span) {
    this.#state = state;
    this.#withinMs = withinMs;
    this.#bucketMs = Math.max(withinMs, 1);
    this.#keepMs = withinMs + graceMs;
  }

  /** `expire` returns a record that was added as unmatched, unless `match` finds it before. */
  add(side: string, id: string, { timestamp, text }: StoredRecord, isUnmatched: boolean): void {
    const bucket = this.#bucketOf(timestamp);
    const count = this.#count(side, bucket, id);
    const key = `${side}${bucket}.${count}|${id}`;
    this.#state.set(`${side}${bucket}|${id}`, String(count + 1), this.#dueAtOf(bucket));
    if (isUnmatched) {
      this.#state.set(key, `${UNMATCHED}${timestamp},${text}`, timestamp + this.#keepMs + 1);
    } else {
      this.#state.set(key, `${timestamp},${text}`, this.#dueAtOf(bucket));
    }
  }

  /** Returns a side's records near a time, and marks them as matched. */
  match(side: string, id: string, timestamp: number): StoredRecord[] {
    return this.#near(side, id, timestamp).map(({ key, stored }) => {
      this.#unmark(key, stored);
      return parse(stored);
    });
  }

  #near(side: string, id: string, timestamp: number): { key: string; stored: string }[] {
    const partners: { key: string; stored: string }[] = [];
    const last = this.#bucketOf(timestamp + this.#withinMs);
    for (let bucket = this.#bucketOf(timestamp - this.#withinMs); bucket <= last; bucket++) {
      const count = this.#count(side, bucket, id);
      for (let index = 0; index < count; index++) {
        const key = `${side}${bucket}.${index}|${id}`;
        // The records that an earlier release has stored are due before their bucket.
        const stored = this.#state.get(key) ?? "";
        if (stored !== "" && Math.abs(parse(stored).timestamp - timestamp) <= this.#withinMs) {
          partners.push({ key, stored });
        }
      }
    }
    return partners;
  }

  /** Handles a due entry. An unmatched record is returned, and stays as long as its bucket. */
  expire(key: string): (StoredRecord & { readonly id: string }) | undefined {
    const stored = this.#state.get(key) as string;
    if (!stored.startsWith(UNMATCHED)) {
      this.#state.delete(key);
      return undefined;
    }
    this.#unmark(key, stored);
    return { ...parse(stored), id: key.slice(key.indexOf("|") + 1) };
  }

  #unmark(key: string, stored: string): void {
    if (stored.startsWith(UNMATCHED)) {
      this.#state.set(key, stored.slice(1), this.#dueAtOf(this.#bucketOf(parse(stored).timestamp)));
    }
  }

  #count(side: string, bucket: number, id: string): number {
    return Number(this.#state.get(`${side}${bucket}|${id}`) ?? 0);
  }

  #bucketOf(timestamp: number): number {
    return Math.floor(timestamp / this.#bucketMs);
  }

  #dueAtOf(bucket: number): number {
    return (bucket + 1) * this.#bucketMs + this.#withinMs + this.#keepMs;
  }
}
