// Aligns the lines of two texts for a side-by-side view.

import { diffArrays } from "diff";

/** A row of the view. A side is undefined where only the other has a line. */
export interface DiffRow {
  readonly before: string | undefined;
  readonly after: string | undefined;
}

/** With more changed lines than this, the two texts are shown as one change. */
const EDITS_MAX = 2_000;

const sideBySide = (before: readonly string[], after: readonly string[]): DiffRow[] =>
  Array.from({ length: Math.max(before.length, after.length) }, (_, index) => ({
    before: before[index],
    after: after[index],
  }));

export function diffLines(beforeText: string, afterText: string): DiffRow[] {
  const [before, after] = [beforeText.split("\n"), afterText.split("\n")];
  const changes = diffArrays(before, after, { maxEditLength: EDITS_MAX });
  // Added lines follow the removed ones that they replace.
  const rows = changes?.flatMap(({ added, removed, value }, index) => {
    const [previous, next] = [changes[index - 1], changes[index + 1]];
    if (added) {
      return previous?.removed ? [] : sideBySide([], value);
    }
    return sideBySide(value, removed ? (next?.added ? next.value : []) : value);
  });
  return rows ?? sideBySide(before, after);
}
