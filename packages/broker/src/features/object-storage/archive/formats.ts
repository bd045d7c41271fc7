// The documents of a backup and their bytes: the cluster's marker, manifests and snapshots.
// docs/internals/formats.md describes them.

import { objectRefFields, partitionCopy } from "@millrace/controller";
import {
  array,
  bytes,
  encodeCbor,
  type Infer,
  integer,
  MillraceError,
  map,
  nullable,
  reasonOf,
  type Schema,
  sparse,
  text,
  tuple,
  uuid,
} from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { decodeChecked } from "../../../nodes/command-codec.js";

const MAGIC = 0x4d52424b; // "MRBK"
/** Version 2: manifests whose chunks have blocks. Version 3: snapshots of a cut. */
const VERSION = 3;
const HEADER_BYTES = 12;
const ITEMS_MAX = 20_000_000;

export interface Format<T> {
  readonly kind: number;
  readonly schema: Schema<T>;
  /** The oldest version that can express a value. Default 1. */
  versionOf?(value: T): number;
}

const objectRef = map(objectRefFields);
export type ObjectRef = Infer<typeof objectRef>;

const range = { startOffset: integer(0), endOffset: integer(0) } as const;

/** The times of a tiered topic's chunk or page, as in the metadata's `Tier`. */
const times = { maxTimestamp: sparse(integer(-1), -1), newestMs: sparse(integer(-1), -1) } as const;

/** A part of a chunk that is downloaded and verified by itself. */
const block = tuple({
  endOffset: integer(0),
  sizeBytes: integer(0),
  /** The size of its batches. The bitmap of the aborted ones follows them, if there are any. */
  batchBytes: integer(0),
  crc: integer(0),
  maxTimestamp: integer(-1),
});
export type Block = Infer<typeof block>;

const chunk = map({
  ...objectRefFields,
  ...range,
  ...times,
  lastEpoch: integer(0),
  /** Empty for a plain chunk, which only a restore reads. */
  blocks: sparse<readonly Block[]>(array(block, ITEMS_MAX), []),
});
export type Chunk = Infer<typeof chunk>;

const page = map({
  ...objectRefFields,
  ...range,
  ...times,
  /** The end offset of the page's first chunk. */
  firstEndOffset: integer(0),
  chunkCount: integer(1),
  chunkBytes: integer(0),
});
export type Page = Infer<typeof page>;

/** A partition's chunks in order: those of the pages, then its own. A page has no pages. */
const manifest = map({ pages: array(page, ITEMS_MAX), chunks: array(chunk, ITEMS_MAX) });
export type Manifest = Infer<typeof manifest>;

const snapshotPartition = map({
  topicId: uuid,
  partition: integer(0),
  copy: nullable(partitionCopy),
  /** Why the copy is older than the snapshot. */
  problem: nullable(text()),
  /** The partition's end at the cut. The copy's later records are no part of this backup. */
  cutOffset: sparse<number | undefined>(integer(0), undefined),
});
export type SnapshotPartition = Infer<typeof snapshotPartition>;

const snapshot = map({
  generation: text(64),
  /** The records of the cluster's metadata. */
  metadata: array(bytes(0x7fffffff), ITEMS_MAX),
  /** The controller's broker configuration. */
  settings: array(map({ key: text(), value: text() })),
  partitions: array(snapshotPartition, ITEMS_MAX),
});
export type Snapshot = Infer<typeof snapshot>;

export const markerFormat = { kind: 1, schema: map({ generation: text(64) }) } as const;
export const manifestFormat: Format<Manifest> = {
  kind: 2,
  schema: manifest,
  versionOf: ({ chunks }) => (chunks.some(({ blocks }) => blocks.length > 0) ? 2 : 1),
};
export const snapshotFormat: Format<Snapshot> = {
  kind: 3,
  schema: snapshot,
  versionOf: ({ partitions }) => (partitions.some((it) => it.cutOffset !== undefined) ? 3 : 1),
};

export const damaged = (key: string, problem: string): MillraceError =>
  new MillraceError("CORRUPT_MESSAGE", `the object ${key} ${problem}`, { details: { key } });

/** An archived object counts as missing, because no request reads it. */
export const archived = (key: string): MillraceError =>
  damaged(
    key,
    "is archived: end the bucket's rule that archives objects, restore this one, and copy it over itself in the class STANDARD",
  );

type Crc = Pick<Compute, "crc32c">;

export function encodeDocument<T>(format: Format<T>, value: T, compute: Crc): Uint8Array {
  const body = encodeCbor(value, format.schema);
  const document = new Uint8Array(HEADER_BYTES + body.length);
  const view = new DataView(document.buffer);
  view.setUint32(0, MAGIC);
  view.setUint16(8, format.versionOf?.(value) ?? 1);
  view.setUint16(10, format.kind);
  document.set(body, HEADER_BYTES);
  view.setUint32(4, compute.crc32c(document.subarray(8)));
  return document;
}

/** @throws MillraceError `CORRUPT_MESSAGE`, `UNSUPPORTED_VERSION` */
export function decodeDocument<T>(
  { kind, schema }: Format<T>,
  { document, key }: { readonly document: Uint8Array; readonly key: string },
  compute: Crc,
): T {
  const view = new DataView(document.buffer, document.byteOffset, document.length);
  const isIntact =
    document.length >= HEADER_BYTES &&
    view.getUint32(0) === MAGIC &&
    view.getUint32(4) === compute.crc32c(document.subarray(8));
  if (!isIntact || view.getUint16(10) !== kind) {
    throw damaged(key, "is damaged");
  }
  if (view.getUint16(8) > VERSION) {
    const message = `the object ${key} has format version ${view.getUint16(8)}: use a newer release`;
    throw new MillraceError("UNSUPPORTED_VERSION", message);
  }
  try {
    return decodeChecked(document.subarray(HEADER_BYTES), schema);
  } catch (error) {
    throw damaged(key, `is damaged: ${reasonOf(error)}`);
  }
}
