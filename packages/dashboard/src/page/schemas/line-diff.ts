// Aligns the lines of two texts for a side-by-side view.

/** A row of the view. A side is undefined where only the other has a line. */
export interface DiffRow {
  readonly before: string | undefined;
  readonly after: string | undefined;
}

/** Above this many pairs of lines, the differing middle is shown as one change. */
const PAIRS_MAX = 4_000_000;

/** Returns the index pairs of a longest common subsequence. */
function commonLines(before: readonly string[], after: readonly string[]): [number, number][] {
  if (before.length * after.length > PAIRS_MAX) {
    return [];
  }
  const width = after.length + 1;
  const lengths = new Uint16Array((before.length + 1) * width);
  const lengthAt = (left: number, right: number): number => lengths[left * width + right] ?? 0;
  for (let left = before.length - 1; left >= 0; left--) {
    for (let right = after.length - 1; right >= 0; right--) {
      lengths[left * width + right] =
        before[left] === after[right]
          ? lengthAt(left + 1, right + 1) + 1
          : Math.max(lengthAt(left + 1, right), lengthAt(left, right + 1));
    }
  }
  const pairs: [number, number][] = [];
  for (let left = 0, right = 0; left < before.length && right < after.length; ) {
    if (before[left] === after[right]) {
      pairs.push([left++, right++]);
    } else if (lengthAt(left + 1, right) >= lengthAt(left, right + 1)) {
      left++;
    } else {
      right++;
    }
  }
  return pairs;
}

export function diffLines(beforeText: string, afterText: string): DiffRow[] {
  const before = beforeText.split("\n");
  const after = afterText.split("\n");
  const shorter = Math.min(before.length, after.length);
  let head = 0;
  while (head < shorter && before[head] === after[head]) {
    head++;
  }
  let tail = 0;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) {
    tail++;
  }
  const left = before.slice(head, before.length - tail);
  const right = after.slice(head, after.length - tail);
  const same = (line: string): DiffRow => ({ before: line, after: line });
  const rows = before.slice(0, head).map(same);
  let leftAt = 0;
  let rightAt = 0;
  for (const [leftEnd, rightEnd] of [
    ...commonLines(left, right),
    [left.length, right.length] as const,
  ]) {
    while (leftAt < leftEnd || rightAt < rightEnd) {
      rows.push({
        before: leftAt < leftEnd ? left[leftAt++] : undefined,
        after: rightAt < rightEnd ? right[rightAt++] : undefined,
      });
    }
    if (leftAt < left.length) {
      rows.push({ before: left[leftAt++], after: right[rightAt++] });
    }
  }
  return [...rows, ...before.slice(before.length - tail).map(same)];
}
