// Reads the pages of a list of delayed records. The order of delivery is unrelated to the order of
// the log, so one page may touch every batch. A list that goes on therefore reads further ahead each
// time, so that a whole list passes over the log fewer times.

import type { DecodedRecord, Offset } from "@millrace/protocol";
import type { Clock, Timer } from "@millrace/runtime";
import type { DelayLog } from "../log/delay-log.js";
import type { DuePosition, WaitingRecords } from "../waiting/waiting-records.js";

/** The most records that are read ahead, as a share of the index. */
const AHEAD_SHARE = 1 / 32;
/** More would take too long to select in one turn of the event loop. */
const AHEAD_MAX = 16_384;
/** A page waits for the records that are read ahead, so a read that takes this long grows no further. */
const READ_MS = 1_000;
/** The records that were read ahead are kept this long. */
const KEEP_MS = 30_000;

export interface PageQuery {
  isWanted(section: number): boolean;
  readonly limit: number;
  readonly after: DuePosition | undefined;
}

interface ReadAhead<Preview> {
  readonly previews: ReadonlyMap<Offset, Preview>;
  /** The due times of its first and its last record. */
  readonly fromMs: number;
  readonly toMs: number;
  readonly tookMs: number;
  readonly expiry: Timer;
}

export interface ListingParts<Preview> {
  readonly clock: Clock;
  readonly log: Pick<DelayLog, "read">;
  readonly waiting: WaitingRecords;
  previewOf(envelope: DecodedRecord): Preview;
}

export class Listing<Preview> {
  readonly #parts: ListingParts<Preview>;
  #ahead: ReadAhead<Preview> | undefined;

  constructor(parts: ListingParts<Preview>) {
    this.#parts = parts;
  }

  /** Returns waiting records in the order of delivery. The index decides which ones still wait. */
  async page(query: PageQuery): Promise<Preview[]> {
    const records = this.#parts.waiting.list(query.isWanted, query.limit, query.after);
    const known = this.#ahead?.previews ?? new Map<Offset, Preview>();
    const isKnown = records.every(({ offset }) => known.has(offset));
    const previews = isKnown ? known : await this.#read(query);
    return records.flatMap(({ offset }) => previews.get(offset) ?? []);
  }

  forget(): void {
    this.#ahead?.expiry.cancel();
    this.#ahead = undefined;
  }

  async #read({ after, isWanted, limit }: PageQuery): Promise<ReadonlyMap<Offset, Preview>> {
    const { clock, log, previewOf, waiting } = this.#parts;
    const records = waiting.list(isWanted, limit + this.#aheadCount(after), after);
    const offsets = records.map(({ offset }) => offset);
    const startMs = clock.monotonicMs();
    const previews = await log.read(offsets, previewOf);
    const [first, last] = [records[0], records.at(-1)];
    // A dashboard polls the first page, which must not interrupt a long list.
    if (after !== undefined && first !== undefined && last !== undefined) {
      this.forget();
      const expiry = clock.setTimer(KEEP_MS, () => this.forget());
      this.#ahead = {
        previews,
        fromMs: Math.min(after.dueAtMs, first.dueAtMs),
        toMs: last.dueAtMs,
        tookMs: clock.monotonicMs() - startMs,
        expiry,
      };
    }
    return previews;
  }

  /** Only a page that continues the last read doubles it, so a single page costs no more. */
  #aheadCount(after: DuePosition | undefined): number {
    const ahead = this.#ahead;
    if (ahead === undefined || after === undefined) {
      return 0;
    }
    const continues = after.dueAtMs >= ahead.fromMs && after.dueAtMs <= ahead.toMs;
    const most = Math.floor(this.#parts.waiting.size * AHEAD_SHARE);
    const count = Math.floor(ahead.previews.size * Math.min(2, READ_MS / (ahead.tookMs + 1)));
    return continues ? Math.min(count, most, AHEAD_MAX) : 0;
  }
}
