// A job is stored as its sender gave it, and its schema parses it in each attempt. A default such as
// `randomUUID()` or `Date.now()` would then differ between the attempts. The sender therefore fills
// such values in before it stores the job. Constant defaults stay with the worker's schema.

/** A value that the schema has made up, and the keys that lead to it. */
interface Invention {
  readonly path: readonly string[];
  readonly value: unknown;
}

export interface Inventions {
  /** The paths of the invented values, such as `"payment.key"`. */
  readonly names: readonly string[];
  /**
   * Returns the data with those values that survive another parse. A value is the schema's output, so
   * the schema may refuse it as input, or transform it a second time.
   * @param parse returns any data as a worker would get it
   */
  fill(parse: (data: unknown) => unknown): unknown;
}

/** A time this close to the present is taken for the present. */
const NOW_WITHIN_MS = 2_000;

const isContainer = (value: unknown): value is Record<string, unknown> =>
  Array.isArray(value) || Object.prototype.toString.call(value) === "[object Object]";

/** Two parses within one millisecond invent the same time, so comparing them does not show it. */
function isNow(value: unknown, nowMs: number): boolean {
  const isDateText = typeof value === "string" && /^\d{4}-\d\d-\d\dT/.test(value);
  const times =
    typeof value === "number"
      ? [value, value * 1000]
      : [value instanceof Date ? value.getTime() : isDateText ? Date.parse(value) : Number.NaN];
  return times.some((atMs) => Math.abs(atMs - nowMs) <= NOW_WITHIN_MS);
}

/** Other objects, such as a `Map`, are not compared. */
const differs = (one: unknown, other: unknown): boolean =>
  one instanceof Date && other instanceof Date
    ? !Object.is(one.getTime(), other.getTime())
    : Object(one) !== one && !Object.is(one, other);

/** Deeper values are not compared, which also ends the walk through data with a cycle. */
const DEPTH_MAX = 32;

function inventionsIn(
  [given, first, second]: readonly [unknown, unknown, unknown],
  path: readonly string[],
  nowMs: number,
): Invention[] {
  if (!isContainer(first) || !isContainer(second)) {
    const isInvented = differs(first, second) || (given === undefined && isNow(first, nowMs));
    return isInvented ? [{ path, value: first }] : [];
  }
  if (path.length >= DEPTH_MAX) {
    return [];
  }
  // Where a transformation has changed the shape, the sender has still given a value.
  const givenAt = (key: string): unknown => (isContainer(given) ? given[key] : given);
  const inner = Object.keys(first).flatMap((key) =>
    inventionsIn([givenAt(key), first[key], second[key]], [...path, key], nowMs),
  );
  // A default that is an object is filled in whole, because its other members may be required.
  return given === undefined && inner.length > 0 ? [{ path, value: first }] : inner;
}

function withValue(data: unknown, [key, ...rest]: readonly string[], value: unknown): unknown {
  if (key === undefined || !isContainer(data)) {
    return data === undefined ? value : data;
  }
  const member = withValue(data[key], rest, value);
  return Array.isArray(data) ? data.with(Number(key), member) : { ...data, [key]: member };
}

/** Returns the paths at which two results of the schema differ. */
function changesIn(
  one: unknown,
  other: unknown,
  path: readonly string[] = [],
): (readonly string[])[] {
  if (!isContainer(one) || !isContainer(other)) {
    return differs(one, other) || differs(other, one) ? [path] : [];
  }
  const keys = path.length < DEPTH_MAX ? Object.keys({ ...one, ...other }) : [];
  return keys.flatMap((key) => changesIn(one[key], other[key], [...path, key]));
}

/** Returns the path and all paths above it, as text. */
const placesOf = (path: readonly string[]): string[] =>
  Array.from({ length: path.length + 1 }, (_, depth) => JSON.stringify(path.slice(0, depth)));

/** Leaves out the values that another parse changes, until the rest gives the `first` result again. */
function fill(
  data: unknown,
  { first, inventions }: { readonly first: unknown; readonly inventions: readonly Invention[] },
  parse: (data: unknown) => unknown,
): unknown {
  const invented = new Set(inventions.map(({ path }) => JSON.stringify(path)));
  for (let kept = inventions; kept.length > 0;) {
    const filled = kept.reduce((all, { path, value }) => withValue(all, path, value), data);
    const changes = changesIn(first, parse(filled)).map(placesOf);
    const changed = new Set(changes.flat());
    const unchanged = kept.filter(({ path }) => !changed.has(JSON.stringify(path)));
    if (unchanged.length === kept.length) {
      const isHarmless = changes.every((places) => places.some((place) => invented.has(place)));
      return isHarmless ? filled : data;
    }
    kept = unchanged;
  }
  return data;
}

/**
 * Finds the values that differ each time the job is parsed. Returns undefined if there is none.
 * @param parse returns the data as a worker gets it
 */
export function findInventions(
  data: unknown,
  parse: () => unknown,
  nowMs: number,
): Inventions | undefined {
  const first = parse();
  const inventions = inventionsIn([data, first, parse()], [], nowMs);
  return inventions.length === 0
    ? undefined
    : {
        names: inventions.map(({ path }) => path.join(".") || "the data"),
        fill: (parseOther) => fill(data, { first, inventions }, parseOther),
      };
}
