// The traffic of a topic, or of all topics of this node, since the start: plain numbers, raised
// once per batch or response.

export class Traffic {
  appendedRecords = 0;
  appendedBytes = 0;
  fetchedBytes = 0;
  /** Milliseconds since 1970; -1: nothing was appended since the start. */
  lastAppendMs = -1;
  readonly #whole: Traffic | undefined;

  /** `whole` counts all that this one counts. */
  constructor(whole?: Traffic) {
    this.#whole = whole;
  }

  appended(records: number, bytes: number, nowMs: number): void {
    this.appendedRecords += records;
    this.appendedBytes += bytes;
    this.lastAppendMs = nowMs;
    this.#whole?.appended(records, bytes, nowMs);
  }

  fetched(bytes: number): void {
    this.fetchedBytes += bytes;
    this.#whole?.fetched(bytes);
  }
}
