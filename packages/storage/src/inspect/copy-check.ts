// Finds the records of a set-aside copy that its partition still lacks.
//
// A record's identity is its producer's sequence number, which a repeat keeps. A record that
// `log resend` sends has another producer, and carries its former identity in a header. Equal
// content alone proves nothing, because a sender may mean two equal records.
//
// After a loss, a producer numbers its unacknowledged batches anew under its next epoch. Such a repeat
// is a whole batch of the same producer, with the times and the content of one of its last ones.

import {
  type BatchHeader,
  batchHeaders,
  type DecodedRecord,
  mayHaveHeader,
  RESENT_HEADER,
  readBatch,
} from "@millrace/protocol";
import { type Compute, createTextDecoder, createTextEncoder } from "@millrace/runtime";
import { DECOMPRESSED_BYTES_MAX } from "./dump-segment.js";

/** The last byte of a marker's key is 1 for a commit, and 0 for an abort. */
const COMMIT = 1;

/** The outcome of the transaction that a record belongs to. A record without one is `committed`. */
export type CopyOutcome = "committed" | "aborted" | "unfinished";

export interface CopyBatch {
  readonly header: BatchHeader;
  readonly records: readonly DecodedRecord[];
}

export interface CopyCheckOptions {
  readonly compute: Compute;
  /** The topic's name and the partition, such as `orders-0`. */
  readonly place: string;
  /** Visits the copy's batches in order. */
  read(visit: (batch: CopyBatch) => Promise<void> | void): Promise<void>;
}

interface Identity {
  readonly series: string;
  readonly number: number;
}

const identityAt = (header: BatchHeader, offset: number): Identity =>
  header.producerId >= 0 && header.baseSequence >= 0
    ? {
        series: `${header.producerId}.${header.producerEpoch}`,
        number: header.baseSequence + offset - header.baseOffset,
      }
    : { series: `e${header.leaderEpoch}.${header.baseOffset}.${header.crc}`, number: offset };

/** Numbers are kept in pages, because a compacted copy may have wide gaps. */
const PAGE = 256;
const [MISSING, STORED] = [1, 2];
const pageOf = ({ number, series }: Identity): string => `${series}/${Math.floor(number / PAGE)}`;

/** More batches than a producer has in flight for one partition. */
const UNACKNOWLEDGED_MAX = 16;

interface LastBatch {
  readonly header: BatchHeader;
  readonly digest: number;
}

const mayRepeat = (later: BatchHeader, earlier: BatchHeader): boolean =>
  later.producerEpoch > earlier.producerEpoch &&
  later.recordCount === earlier.recordCount &&
  later.baseTimestamp === earlier.baseTimestamp;

export class CopyCheck {
  /** The partition has shown a further record of the copy since the last `count`. */
  hasNews = true;
  readonly #options: CopyCheckOptions;
  /** By the batch's base offset. Committed batches have no entry. */
  readonly #outcomes = new Map<number, CopyOutcome>();
  /** The states of the copy's identities. */
  readonly #pages = new Map<string, Uint8Array>();
  readonly #series = new Set<string>();
  /** By producer id, the last batches of the copy that have no repeat yet. */
  readonly #lastBatches = new Map<number, LastBatch[]>();
  #first: BatchHeader | undefined;

  private constructor(options: CopyCheckOptions) {
    this.#options = options;
  }

  static async open(options: CopyCheckOptions): Promise<CopyCheck> {
    const check = new CopyCheck(options);
    await check.#survey();
    return check;
  }

  /**
   * Takes batches of the partition, from the copy's first offset on.
   * @param isQuick compressed batches of several records stay closed. `log resend` writes none.
   */
  async see(bytes: Uint8Array, isQuick = false): Promise<void> {
    const limits = { compute: this.#options.compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
    for (const { header, position } of batchHeaders(bytes)) {
      if (header.isControl) {
        continue;
      }
      this.#noteBatch(header);
      if (this.#lastBatches.get(header.producerId)?.some((it) => mayRepeat(header, it.header))) {
        this.#noteRepeat(header, [...(await readBatch(bytes, position, limits))]);
      }
      const mayBeResent =
        header.codec === "none"
          ? mayHaveHeader(RESENT_HEADER, bytes, position, position + header.sizeBytes)
          : !isQuick || header.recordCount === 1;
      for (const record of mayBeResent ? await readBatch(bytes, position, limits) : []) {
        this.#note(this.#formerIdentity(record));
      }
    }
  }

  /** Whether the batch is the one with which the copy begins. */
  beginsWith({ baseOffset, crc, leaderEpoch }: BatchHeader): boolean {
    const first = this.#first;
    return (
      first?.baseOffset === baseOffset && first.crc === crc && first.leaderEpoch === leaderEpoch
    );
  }

  /** Returns `stored` for a record that the partition has, and otherwise its transaction's outcome. */
  stateOf(header: BatchHeader, record: DecodedRecord): CopyOutcome | "stored" {
    const outcome = this.#outcomes.get(header.baseOffset) ?? "committed";
    const isStored = this.#identities(header, record).some(
      (identity) => this.#pages.get(pageOf(identity))?.[identity.number % PAGE] === STORED,
    );
    return isStored && outcome !== "aborted" ? "stored" : outcome;
  }

  /** Returns the record's headers for sending it again. */
  headersOf(header: BatchHeader, record: DecodedRecord): DecodedRecord["headers"] {
    const { number, series } = this.#formerIdentity(record) ?? identityAt(header, record.offset);
    const value = createTextEncoder().encode([series, number, this.#digest(record)].join("/"));
    const others = record.headers.filter(({ key }) => key !== RESENT_HEADER);
    return [...others, { key: RESENT_HEADER, value }];
  }

  async count(): Promise<Record<CopyOutcome | "stored", number>> {
    const counts = { committed: 0, aborted: 0, unfinished: 0, stored: 0 };
    await this.#options.read(({ header, records }) => {
      for (const record of header.isControl ? [] : records) {
        counts[this.stateOf(header, record)] += 1;
      }
    });
    this.hasNews = false;
    return counts;
  }

  async #survey(): Promise<void> {
    const open = new Map<number, number[]>();
    const decide = (offsets: readonly number[], outcome: CopyOutcome): void => {
      for (const offset of offsets) {
        this.#outcomes.set(offset, outcome);
      }
    };
    await this.#options.read(({ header, records }) => {
      const { baseOffset, isControl, isTransactional, producerId } = header;
      this.#first ??= header;
      const offsets = open.get(producerId) ?? [];
      if (isControl) {
        decide(records[0]?.key?.at(-1) === COMMIT ? [] : offsets, "aborted");
        open.delete(producerId);
        return;
      }
      if (isTransactional) {
        offsets.push(baseOffset);
        open.set(producerId, offsets);
      }
      // A transaction that has lost records is repeated as a whole, or not at all.
      if (producerId >= 0 && !isTransactional) {
        const last = this.#lastBatches.get(producerId)?.slice(1 - UNACKNOWLEDGED_MAX) ?? [];
        this.#lastBatches.set(producerId, [
          ...last,
          { header, digest: this.#batchDigest(records) },
        ]);
      }
      for (const identity of records.flatMap((record) => this.#identities(header, record))) {
        const page = this.#pages.get(pageOf(identity)) ?? new Uint8Array(PAGE);
        page[identity.number % PAGE] = MISSING;
        this.#pages.set(pageOf(identity), page);
        this.#series.add(identity.series);
      }
    });
    decide([...open.values()].flat(), "unfinished");
  }

  /** The header still names the records that compaction has replaced. */
  #noteBatch(header: BatchHeader): void {
    const isKnown = this.#series.has(identityAt(header, header.baseOffset).series);
    for (let offset = header.baseOffset; isKnown && offset <= header.lastOffset; offset++) {
      this.#note(identityAt(header, offset));
    }
  }

  /** One repeat stands for one batch, even if the copy has several equal ones. */
  #noteRepeat(header: BatchHeader, records: readonly DecodedRecord[]): void {
    const last = this.#lastBatches.get(header.producerId) ?? [];
    const digest = this.#batchDigest(records);
    const at = last.findLastIndex((it) => it.digest === digest && mayRepeat(header, it.header));
    for (const batch of at < 0 ? [] : last.splice(at, 1)) {
      this.#noteBatch(batch.header);
    }
  }

  #batchDigest(records: readonly DecodedRecord[]): number {
    const text = records.map((record) => `${record.timestamp} ${this.#digest(record)}`).join();
    return this.#options.compute.crc32c(createTextEncoder().encode(text));
  }

  #note(identity: Identity | undefined): void {
    const page = identity && this.#pages.get(pageOf(identity));
    const at = (identity?.number ?? 0) % PAGE;
    if (page?.[at] === MISSING) {
      page[at] = STORED;
      this.hasNews = true;
    }
  }

  #identities(header: BatchHeader, record: DecodedRecord): Identity[] {
    const former = this.#formerIdentity(record);
    return [identityAt(header, record.offset), ...(former === undefined ? [] : [former])];
  }

  /** The digest voids a header that an application has copied to another record. */
  #formerIdentity(record: DecodedRecord): Identity | undefined {
    const value = record.headers.findLast(({ key }) => key === RESENT_HEADER)?.value;
    if (value == null) {
      return undefined;
    }
    const [series = "", number, digest] = createTextDecoder().decode(value).split("/");
    return digest === this.#digest(record) ? { series, number: Number(number) } : undefined;
  }

  #digest({ key, value }: DecodedRecord): string {
    const { compute, place } = this.#options;
    const parts = [createTextEncoder().encode(place), key, value];
    return parts.map((part) => (part === null ? "" : compute.crc32c(part).toString(36))).join(".");
  }
}
