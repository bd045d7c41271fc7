// An index entry is three numbers: a name's hash, its record's offset, and its batch's time in
// seconds. Lists of entries are flat, so that an entry is no object.

import { type BatchHeader, lacksRecords, type RecordBatch, RecordWalker } from "@millrace/protocol";
import { KeyHash } from "../compaction/key-hash.js";
import type { NameCollector, NameScheme } from "./name-types.js";

export const HASH = 0;
export const OFFSET = 1;
export const SECOND = 2;
export const FIELDS = 3;

export const KINDS = 8;
/** Every hash is below it. */
export const HASH_END = 2 ** 48;
export const SECOND_MAX = 2 ** 32 - 1;

/** Entries in the order of hash and offset. Each chunk is valid until the next one is requested. */
export type SortedEntries = AsyncGenerator<Float64Array, void, undefined>;

/** The lowest three bits of a hash are its name's kind. */
export const kindOf = (hash: number): number => hash & (KINDS - 1);

/** Returns the hash that the same name has as another kind. */
export const hashAsKind = (hash: number, kind: number): number => hash - kindOf(hash) + kind;

export const secondOf = (timeMs: number): number =>
  Math.min(SECOND_MAX, Math.max(0, Math.ceil(timeMs / 1000)));

/** Users choose the names, so the hash has a seed. */
export class NameHash {
  readonly seed: Uint8Array;
  readonly #hash: KeyHash;

  /** @param seed 16 bytes */
  constructor(seed: Uint8Array) {
    this.seed = seed;
    this.#hash = new KeyHash(seed);
  }

  of(name: Uint8Array, kind: number): number {
    const hash = this.#hash;
    hash.hashHalf(name, 0, name.length);
    return hashAsKind((hash.b >>> 16) * 2 ** 32 + hash.a, kind);
  }
}

/** Collects the entries of stored batches, in the order of their offsets. */
export class BatchEntries implements NameCollector {
  readonly list: number[] = [];
  readonly #scheme: NameScheme;
  readonly #hash: NameHash;
  #second = 0;

  constructor(scheme: NameScheme, hash: NameHash) {
    this.#scheme = scheme;
    this.#hash = hash;
  }

  addBatch({ header, payload }: RecordBatch): void {
    this.#second = secondOf(header.maxTimestamp);
    for (const record = new RecordWalker(header, payload); !header.isControl && record.next();) {
      this.#scheme.collect(record, this);
    }
  }

  /** @param end the end of the range that is indexed. A joined placeholder can reach beyond it. */
  addMissing(header: BatchHeader, end: number): void {
    const { missingKind } = this.#scheme;
    const { baseOffset, lastOffset } = header;
    if (missingKind !== undefined && lacksRecords(header) && baseOffset < end) {
      this.add(new Uint8Array(0), missingKind, Math.min(lastOffset, end - 1));
    }
  }

  add(name: Uint8Array, kind: number, offset: number): void {
    this.list.push(this.#hash.of(name, kind), offset, this.#second);
  }
}
