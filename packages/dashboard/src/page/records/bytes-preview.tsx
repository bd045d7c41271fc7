// A key or a value in one line of a table. Binary data is marked, so it never passes for text.

import type { JSX } from "preact";
import { shownName } from "../data/shared.js";
import { preview, textOf } from "./decoding.js";

export function BytesPreview({
  bytes,
  length,
  absent,
}: {
  readonly bytes: Uint8Array | null;
  readonly length?: number;
  /** The word for null. */
  readonly absent: string;
}): JSX.Element {
  if (bytes === null || bytes.length === 0) {
    return <em>{bytes === null ? absent : "empty"}</em>;
  }
  const { isBinary, text } = preview(bytes, length);
  return (
    <>
      {isBinary ? <small class="binary">{text.startsWith("0x") ? "bytes" : "CBOR"}</small> : null}
      {text}
    </>
  );
}

/** A key in quotes if it has a space that `BytesPreview` would hide. */
export function KeyPreview({
  bytes,
  length,
}: {
  readonly bytes: Uint8Array | null;
  readonly length: number;
}): JSX.Element {
  const text = (bytes && bytes.length <= 4 * length && textOf(bytes)) || "";
  const shown = shownName(text);
  return shown === text ? (
    <BytesPreview bytes={bytes} length={length} absent="none" />
  ) : (
    <span>{shown}</span>
  );
}
