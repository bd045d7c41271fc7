/** Yields each value once. Unlike a new `Set`, it does not read the whole list before the first value. */
export function* distinct<T>(values: Iterable<T>): Generator<T, void, void> {
  const seen = new Set<T>();
  for (const value of values) {
    if (!seen.has(value)) {
      seen.add(value);
      yield value;
    }
  }
}
