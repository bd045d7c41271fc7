// The entries that go into the commit journal with one write and one sync. They are all of one
// kind, and share one promise.

import {
  JOURNAL_BODY_BYTES_MAX,
  type JournalEntry,
  journalEntryBytes,
} from "./commit-journal-format.js";

export class WaitingFrame<Log> {
  readonly kind: JournalEntry["kind"];
  readonly entries: JournalEntry[] = [];
  /** The logs that a replay of this frame would write to. */
  readonly logs: { readonly name: string; readonly log: Log }[] = [];
  /** False when the journal has no room. */
  readonly isDurable: Promise<boolean>;
  resolve!: (isDurable: boolean) => void;
  reject!: (error: unknown) => void;
  sizeBytes = 0;
  /** Whether the event loop itself may sync the frame. */
  mayBlock = false;

  /** The first entry may have any size. */
  constructor(entry: JournalEntry, log: Log | undefined) {
    this.kind = entry.kind;
    this.isDurable = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
    this.#add(entry, log);
  }

  /** Returns false when the entry needs another frame. */
  tryAdd(entry: JournalEntry, log: Log | undefined): boolean {
    const fits = this.sizeBytes + journalEntryBytes(entry) <= JOURNAL_BODY_BYTES_MAX;
    if (entry.kind !== this.kind || !fits) {
      return false;
    }
    this.#add(entry, log);
    return true;
  }

  #add(entry: JournalEntry, log: Log | undefined): void {
    this.entries.push(entry);
    this.sizeBytes += journalEntryBytes(entry);
    if (log !== undefined) {
      this.logs.push({ name: entry.name, log });
    }
  }
}
