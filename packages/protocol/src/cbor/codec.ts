// CBOR of whole messages: written by a schema, or as the plain value that it is; read back only
// after `check.ts` has accepted it.

import { type CborLimits, checkCbor } from "./check.js";
import { CborItem, type CborReader } from "./reader.js";
import { plainFromWire, plainToWire, readWire, writeWire } from "./wire-value.js";
import { CborWriter } from "./writer.js";

/** Writes values of one kind, each as one item, and reads them. */
export interface CborCodec<T> {
  /** @throws MillraceError `INVALID_ARGUMENT` naming the field that cannot be written. */
  write(writer: CborWriter, value: T): void;
  /** @throws ProtocolError `INVALID_REQUEST` naming the field that does not fit. */
  read(reader: CborReader): T;
}

const writer = new CborWriter();

/** The writer of all messages, one at a time: to be written to at once, up to its `finish`. */
export const beginMessage = (): CborWriter => writer.begin();

/**
 * Maps, lists, texts, safe integers, byte strings, `true`, `false` and `null`, each as what it is.
 */
export const plain: CborCodec<unknown> = {
  write: (to, value) => writeWire(to, plainToWire(value)),
  read: (from) => plainFromWire(readWire(from)),
};

/**
 * One item, for CBOR outside frames. Without a codec a plain value, whose `undefined` fields are
 * left out.
 * @throws MillraceError `INVALID_ARGUMENT` when it cannot be written.
 */
export function encodeCbor<T>(value: T, codec: Pick<CborCodec<T>, "write"> = plain): Uint8Array {
  codec.write(beginMessage(), value);
  return writer.finish();
}

/**
 * Checks one item, for CBOR outside frames.
 * @throws ProtocolError `INVALID_REQUEST`
 */
export function checkedItem(bytes: Uint8Array, limits?: CborLimits): CborItem {
  checkCbor(bytes, limits);
  return new CborItem(bytes);
}

/**
 * Checks and reads one item, for CBOR outside frames, as the plain value that it is. Byte strings
 * are views.
 * @throws ProtocolError `INVALID_REQUEST`
 */
export const decodeCbor = (bytes: Uint8Array, limits?: CborLimits): unknown =>
  checkedItem(bytes, limits).as(plain, "");
