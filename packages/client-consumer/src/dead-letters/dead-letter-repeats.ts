// Finds the records that have several open letters, with 8 bytes of memory for each other letter.

import { textBytes } from "@millrace/client-core";
import { murmur2, type Offset } from "@millrace/protocol";
import type { Span } from "./dead-letter-marks.js";

/** The place of a letter, with the offsets without a record before it. */
export interface LetterPlace {
  readonly partition: number;
  readonly span: Span;
  /** The same for two letters of one failure. */
  readonly story: string;
  /** The checksum of its key and value. */
  readonly checksum: number;
}

export interface ToldLetter extends LetterPlace {
  /** The same for all letters of one record, whichever group has failed on it. */
  readonly subject: string;
  readonly originOffset: Offset;
}

/** The places of all letters of a record, by their subject. The last one of each story stands for the others. */
export type Repeats = ReadonlyMap<string, readonly LetterPlace[]>;

const OFFSET_BITS = 2 ** 20;

const fingerprintOf = ({ originOffset, subject }: ToldLetter): number =>
  (murmur2(textBytes(subject)) >>> 0) * OFFSET_BITS + (originOffset % OFFSET_BITS || 0);

/**
 * Reads the letters a second time only if two of them have one fingerprint.
 * @param visit gets each letter once
 */
export async function findRepeats<Letter extends ToldLetter>(
  read: () => AsyncIterable<Letter>,
  visit: (letter: Letter) => void,
): Promise<Repeats> {
  const fingerprints: number[] = [];
  for await (const letter of read()) {
    fingerprints.push(fingerprintOf(letter));
    visit(letter);
  }
  const sorted = Float64Array.from(fingerprints).sort();
  const shared = new Set(sorted.filter((each, at) => each === sorted[at - 1]));
  const repeats = new Map<string, LetterPlace[]>();
  for await (const letter of shared.size === 0 ? [] : read()) {
    if (shared.has(fingerprintOf(letter))) {
      const { checksum, partition, span, story, subject } = letter;
      const places = repeats.get(subject) ?? [];
      repeats.set(subject, places);
      places.push({ partition, span, story, checksum });
    }
  }
  return repeats;
}
