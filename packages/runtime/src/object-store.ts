// The port for object storage. Implementations: S3, a directory, simulated.

import type { AbortSignalLike } from "./platform.js";

/** The cause of a failed request. After `UNAVAILABLE` a write may still take effect. */
export type ObjectStoreErrorCode =
  "NOT_FOUND" | "UNAVAILABLE" | "ACCESS_DENIED" | "STORAGE_FULL" | "INVALID_REQUEST";

/** A failed request to an object store. */
export class ObjectStoreError extends Error {
  override readonly name = "ObjectStoreError";
  readonly code: ObjectStoreErrorCode;
  /** The object lies in an archive such as S3 Glacier, and must be restored before a read. */
  readonly isArchived?: boolean | undefined;

  constructor(
    code: ObjectStoreErrorCode,
    message: string,
    options?: { cause?: unknown; isArchived?: boolean },
  ) {
    super(message, options);
    this.code = code;
    this.isArchived = options?.isArchived;
  }
}

/** An entry of a listing. */
export interface StoredObject {
  readonly key: string;
  readonly sizeBytes: number;
  /** The object lies in an archive, as for `ObjectStoreError.isArchived`. Default false. */
  readonly isArchived?: boolean;
}

/** A part of an object. */
export interface ByteRange {
  readonly position: number;
  /** At least 1. */
  readonly length: number;
  /** @internal Memory of `length` bytes, which the store may use for its result. */
  readonly into?: Uint8Array | undefined;
}

/**
 * Whole objects by key. A key is segments of letters, digits, `.`, `_` and `-`, joined by `/`; no
 * segment begins with a dot. Every method fails with an `ObjectStoreError`.
 */
export interface ObjectStore {
  /** Stores the object durably. A reader sees all of it or nothing. */
  put(key: string, bytes: Uint8Array): Promise<void>;
  /** Returns the object, or as much of the range as it has. */
  get(key: string, range?: ByteRange): Promise<Uint8Array>;
  /** Lists the objects below a prefix that ends in `/`, in no particular order. */
  list(prefix: string): AsyncIterable<StoredObject>;
  /** Deletes the object. A missing object is no error. */
  delete(key: string): Promise<void>;
}

/** Opens the store of an `s3:` or `file:` URL. The signal ends its requests. */
export type OpenObjectStore = (url: string, signal?: AbortSignalLike) => Promise<ObjectStore>;

/** S3's limit. */
const KEY_LENGTH_MAX = 1024;

/** @throws ObjectStoreError `INVALID_REQUEST` */
export function checkKey(key: string): string {
  if (key.length > KEY_LENGTH_MAX || !key.split("/").every((it) => /^[\w-][\w.-]*$/.test(it))) {
    const shown = JSON.stringify(key.slice(0, 200));
    throw new ObjectStoreError("INVALID_REQUEST", `${shown} is not a valid object key`);
  }
  return key;
}

/** @throws ObjectStoreError `INVALID_REQUEST` */
export const checkPrefix = (prefix: string): string => `${checkKey(prefix.replace(/\/$/, ""))}/`;
