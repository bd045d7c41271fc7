// Interprets the option `default` of a field, whose value is source text.

import { utf8Of } from "@millrace/protocol";
import { ByteReader } from "../encoding/byte-reader.js";
import { ByteWriter } from "../encoding/byte-writer.js";
import type { Scalar } from "./proto-scalars.js";

const STRING = /"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'/g;
/** Adjacent `\u` escapes are one piece, because two can be a surrogate pair. */
const PIECE =
  /\\[0-7]{1,3}|\\[xX][\da-fA-F]{1,2}|(?:\\u[\da-fA-F]{4})+|\\U[\da-fA-F]{8}|\\.|[^\\]+/gu;
const INTEGER = /^([+-]?)(0[xX][\da-fA-F]+|0[0-7]*|[1-9]\d*)$/;
const controls: Readonly<Record<string, string>> = {
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
};
const words = new Map<string, unknown>([
  ["true", true],
  ["false", false],
  ["inf", Number.POSITIVE_INFINITY],
  ["-inf", Number.NEGATIVE_INFINITY],
  ["nan", Number.NaN],
  ["-nan", Number.NaN],
]);

/** An octal or hexadecimal escape is one byte. */
function bytesOfPiece(piece: string): Uint8Array {
  const [, letter = ""] = piece;
  const digits = piece.slice(2);
  if (!piece.startsWith("\\")) {
    return utf8Of(piece);
  }
  if (/[0-7]/.test(letter)) {
    return Uint8Array.of(Number(`0o${letter}${digits}`));
  }
  if (digits === "") {
    return utf8Of(controls[letter] ?? letter);
  }
  if (letter === "u") {
    return utf8Of(JSON.parse(`"${piece}"`));
  }
  const number = Number(`0x${digits}`);
  return letter === "U" ? utf8Of(String.fromCodePoint(number)) : Uint8Array.of(number);
}

/** Returns the bytes of adjacent strings. */
const bytesIn = (source: string): Uint8Array =>
  ByteWriter.bytesOf((out) => {
    for (const [, double, single = ""] of source.matchAll(STRING)) {
      for (const [piece] of (double ?? single).matchAll(PIECE)) {
        out.raw(bytesOfPiece(piece));
      }
    }
  });

function literalOf(source: string, { kinds, zero }: Scalar): unknown {
  if (/^["']/.test(source)) {
    const bytes = bytesIn(source);
    return zero instanceof Uint8Array ? bytes : new ByteReader(bytes).text(bytes.length);
  }
  const [, sign, digits] = INTEGER.exec(source) ?? [];
  if (digits !== undefined) {
    const integer = BigInt(digits.replace(/^0(?=\d)/, "0o"));
    return kinds.includes("number")
      ? Number(`${sign}${integer}`)
      : sign === "-"
        ? -integer
        : integer;
  }
  const number = Number(source);
  return kinds.includes("symbol")
    ? source
    : (words.get(source) ?? (Number.isNaN(number) ? source : number));
}

/**
 * Returns the value that a reader would get if a writer had set the field to its default.
 * @throws DataError if the type has no such value
 */
export function defaultOf(source: string, type: Scalar): unknown {
  const bytes = ByteWriter.bytesOf((out) => type.write(out, literalOf(source, type), "program"));
  return type.read(new ByteReader(bytes));
}
