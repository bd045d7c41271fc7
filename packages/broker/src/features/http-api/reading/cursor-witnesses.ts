// The timestamps by which a cursor finds a loss in a copy of its log (ADR 30). Their text has the form of
// positions. Pure.
//
//   witness := partition "." latest                                   the reader has not seen the last batch
//            | partition "." timestamp "." distance ["_" excess]      latest = timestamp + excess
//
// A witness stands before its position. The distance leads from that position back to the batch.
// Until `gates.longCursors` a cursor has at most 256 entries. With more than 128 partitions it then has one
// `latest` for all of them: each leading zero before a position is one of its bits, from the lowest.

import type { Witness } from "../../../history/witnessed-end.js";

const INT32_MAX = 0x7fffffff;
/** The bits of a timestamp that ten digits hold. */
const TIME_BITS = 51;

/** Returns the witness of a position whose earlier records are dated `latest` at most. */
export const unseenBefore = (offset: number, latest: number): Witness => ({
  offset: offset - 1,
  timestamp: -1,
  latest,
});

/** Returns the witness of a position that has moved to `offset`, past the batch that `passed` describes. */
export function movedWitness(
  known: Witness | undefined,
  passed: Witness | undefined,
  offset: number,
): Witness | undefined {
  if (known === undefined || passed === known) {
    return passed;
  }
  const latest = Math.max(known.latest, passed?.latest ?? 0);
  if (passed !== undefined && passed.timestamp >= 0) {
    // The time of a reader's start would hide the records that follow a loss closely.
    return known.timestamp < 0 || latest === passed.latest ? passed : { ...passed, latest };
  }
  const isUsable =
    known.timestamp >= 0 && known.offset < offset && offset - known.offset <= INT32_MAX;
  return isUsable ? { ...known, latest } : unseenBefore(offset, latest);
}

export function witnessText(
  partition: number,
  offset: number,
  witness: Witness | undefined,
): string {
  if (witness === undefined || witness.latest >= 2 ** TIME_BITS) {
    return "";
  }
  const { latest, timestamp } = witness;
  const numbers =
    timestamp < 0 ? [partition, latest] : [partition, timestamp, offset - witness.offset];
  const excess =
    timestamp >= 0 && latest > timestamp ? `_${(latest - timestamp).toString(36)}` : "";
  return `~${numbers.map((it) => it.toString(36)).join(".")}${excess}`;
}

/** Reads an entry, which has been parsed as a position, as the witness of the position at `offset`. */
export function witnessIn(
  {
    epoch: distance,
    offset: time,
    starts: [excess = 0],
  }: { readonly epoch: number; readonly offset: number; readonly starts: readonly number[] },
  offset: number,
): Witness {
  const latest = Math.min(time + excess, Number.MAX_SAFE_INTEGER);
  return distance < 0
    ? unseenBefore(offset, time)
    : { offset: offset - distance, timestamp: time, latest };
}

/** Joins the texts of positions, with `latest` in their leading zeros. */
export const withSharedTime = (texts: readonly string[], latest: number): string =>
  texts
    .map((text, bit) =>
      latest < 2 ** TIME_BITS && Math.floor(latest / 2 ** bit) % 2 === 1
        ? `~0${text.slice(1)}`
        : text,
    )
    .join("");

/** Returns that time from the entries without their `~`; 0 if they have none. */
export const sharedTimeIn = (entries: readonly string[]): number =>
  entries
    .slice(0, TIME_BITS)
    .reduce((sum, entry, bit) => sum + (/^0\w/.test(entry) ? 2 ** bit : 0), 0);
