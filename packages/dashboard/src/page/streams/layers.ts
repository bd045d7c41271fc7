// Arranges a topology in rows, so that every edge points downwards. Pure.

export type Edge = readonly [from: string, to: string];

/** Returns the rows of an acyclic graph. Each box lies directly above its nearest successor. */
export function layersOf(boxes: readonly string[], edges: readonly Edge[]): string[][] {
  const heights = new Map<string, number>();
  const heightOf = (box: string): number => {
    if (!heights.has(box)) {
      // The manifest is a record that any writer may have damaged, so a cycle must end, too.
      heights.set(box, 0);
      const below = edges.filter(([from]) => from === box).map(([, to]) => heightOf(to));
      heights.set(box, Math.max(-1, ...below) + 1);
    }
    return heights.get(box) ?? 0;
  };
  const all = [...new Set([...boxes, ...edges.flat()])];
  const levels = [...new Set(all.map(heightOf))].sort((one, other) => other - one);
  return levels.map((level) => all.filter((box) => heightOf(box) === level));
}
