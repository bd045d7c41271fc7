// UUIDs as CBOR items: byte strings of 16 bytes, and canonical text in memory.
//
// A message names topics that the one before it named, too. So what was read is remembered with its
// text: one text for many messages is no garbage, and a map that has it as a key need not look at
// its characters again.

import { byteOfUuid, uuidFromBytes, uuidToBytes } from "../bytes/uuid.js";
import type { CborReader } from "./reader.js";
import type { CborWriter } from "./writer.js";

interface KnownUuid {
  readonly text: string;
  readonly item: Uint8Array;
}

/** The head of a byte string of 16 bytes. */
const HEAD = 0x50;
/** In the text. */
const LAST_BYTE_AT = 34;

/** A cache of the UUIDs read last, indexed by their last byte, which is random. */
const known = new Array<KnownUuid | undefined>(256).fill(undefined);

/** @throws MillraceError `INVALID_ARGUMENT` when it is none. */
export function writeUuid(writer: CborWriter, uuid: string): void {
  const same = known[byteOfUuid(uuid, LAST_BYTE_AT)];
  if (same?.text === uuid) {
    writer.encoded(same.item);
  } else {
    writer.bytes(uuidToBytes(uuid));
  }
}

/** The next item as canonical text; `undefined` when it is another kind of item. */
export function readUuid(reader: CborReader): string | undefined {
  const same = known[reader.bytes[reader.position + 16] as number];
  if (same !== undefined && reader.isItem(same.item)) {
    return same.text;
  }
  const raw = reader.byteString();
  if (raw?.length !== 16) {
    return undefined;
  }
  const text = uuidFromBytes(raw);
  known[raw[15] as number] = { text, item: Uint8Array.of(HEAD, ...raw) };
  return text;
}
