/** Sets an entry behind all others. Beyond `max` entries the oldest is forgotten. */
export function setNewest<Key, Value>(
  map: Map<Key, Value>,
  { key, max, value }: { readonly key: Key; readonly value: Value; readonly max: number },
): void {
  map.delete(key);
  map.set(key, value);
  const [oldest] = map.keys();
  if (map.size > max && oldest !== undefined) {
    map.delete(oldest);
  }
}
