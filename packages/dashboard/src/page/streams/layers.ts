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

export interface Routes {
  readonly rows: readonly (readonly string[])[];
  /** The places that each edge passes, from its start to its end. */
  readonly paths: readonly (readonly string[])[];
}

/** The name of an empty place, through which an edge passes a row. */
export const isLane = (id: string): boolean => id.startsWith("lane ");

/** Gives an edge a place of its own in each row that it skips, and sorts each row under its sources. */
export function routesOf(boxes: readonly string[], edges: readonly Edge[]): Routes {
  const rows = layersOf(boxes, edges);
  const rowOf = (id: string): number => rows.findIndex((row) => row.includes(id));
  const paths = edges.map(([from, to], edge) => {
    const lanes = rows.slice(rowOf(from) + 1, rowOf(to)).map((row, index) => {
      row.push(`lane ${edge} ${index}`);
      return row.at(-1) as string;
    });
    return [from, ...lanes, to];
  });
  for (const [index, row] of rows.entries()) {
    const above = rows[index - 1] ?? [];
    const centreOf = (id: string): number => {
      const sources = paths
        .map((path) => above.indexOf(path[path.indexOf(id) - 1] ?? ""))
        .filter((at) => at >= 0);
      return sources.length === 0
        ? above.length
        : sources.reduce((sum, at) => sum + at) / sources.length;
    };
    row.sort((one, other) => centreOf(one) - centreOf(other));
  }
  return { rows, paths };
}
