// The entries of a segment's index, in memory in their file format. The offset index and the time
// index differ only in what an entry holds.

const INITIAL_ENTRIES = 64;

/** The largest relative offset or position that an entry can hold. */
export const INT32_MAX = 2 ** 31 - 1;

/** A growing, sorted list of entries of one size. */
export abstract class IndexEntries<Entry> {
  readonly #entryBytes: number;
  #bytes: Uint8Array;
  #view: DataView;
  #count: number;

  protected constructor(entryBytes: number, bytes: Uint8Array) {
    this.#entryBytes = entryBytes;
    this.#bytes = bytes;
    this.#view = viewOf(bytes);
    this.#count = Math.floor(bytes.length / entryBytes);
  }

  protected abstract read(view: DataView, at: number): Entry;

  protected abstract write(view: DataView, at: number, entry: Entry): void;

  /** Returns whether `entry` may come after `previous`. */
  protected abstract rises(previous: Entry, entry: Entry): boolean;

  get entryCount(): number {
    return this.#count;
  }

  get sizeBytes(): number {
    return this.#count * this.#entryBytes;
  }

  /** The file's content from entry `fromEntry` on. A view: write it before the next append. */
  encoded(fromEntry = 0): Uint8Array {
    return this.#bytes.subarray(fromEntry * this.#entryBytes, this.sizeBytes);
  }

  at(entry: number): Entry {
    return this.read(this.#view, entry * this.#entryBytes);
  }

  get last(): Entry | undefined {
    return this.#count === 0 ? undefined : this.at(this.#count - 1);
  }

  /** Appends an entry if it rises above the last one. */
  protected push(entry: Entry): void {
    const last = this.last;
    if (last !== undefined && !this.rises(last, entry)) {
      return;
    }
    const at = this.sizeBytes;
    if (at + this.#entryBytes > this.#bytes.length) {
      this.#grow();
    }
    this.write(this.#view, at, entry);
    this.#count++;
  }

  /** Returns the last entry that matches. All matching entries must come before the others. */
  protected findLast(matches: (entry: Entry) => boolean): Entry | undefined {
    const count = this.countMatches(matches);
    return count === 0 ? undefined : this.at(count - 1);
  }

  /** All matching entries must come before the others. */
  protected countMatches(matches: (entry: Entry) => boolean): number {
    let low = 0;
    let high = this.#count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (matches(this.at(middle))) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  /** Drops entries from the end while they match. */
  protected dropWhile(matches: (entry: Entry) => boolean): void {
    while (this.#count > 0 && matches(this.at(this.#count - 1))) {
      this.#count--;
    }
  }

  /** Returns why the bytes are not whole entries that rise from `floor` and end in the segment. */
  protected problemBetween(
    floor: Entry,
    isBeyondEnd: (entry: Entry) => boolean,
  ): string | undefined {
    if (this.#bytes.length % this.#entryBytes !== 0) {
      return "its size is not a multiple of an entry's";
    }
    let previous = floor;
    for (let entry = 0; entry < this.#count; entry++) {
      const current = this.at(entry);
      if (!this.rises(previous, current)) {
        return `entry ${entry} does not rise`;
      }
      previous = current;
    }
    return this.#count > 0 && isBeyondEnd(previous)
      ? "it points beyond the segment's end"
      : undefined;
  }

  #grow(): void {
    const entries = Math.max(INITIAL_ENTRIES, this.#count * 2);
    const bytes = new Uint8Array(entries * this.#entryBytes);
    bytes.set(this.encoded());
    this.#bytes = bytes;
    this.#view = viewOf(bytes);
  }
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
