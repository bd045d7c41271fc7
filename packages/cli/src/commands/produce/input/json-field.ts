// One field of a JSON value, as the text of a key or an id.

export const FIELD_HINT =
  "It must be text in UTF-8, or a whole number below 2^53. Put a larger one in quotes.";

/** Returns undefined for a field that is missing, or neither text nor a whole number. */
export function fieldOf(json: string, path: readonly string[]): string | undefined {
  let field: unknown;
  try {
    field = JSON.parse(json);
  } catch {
    return undefined;
  }
  for (const name of path) {
    field = typeof field === "object" && field !== null ? Reflect.get(field, name) : undefined;
  }
  // Parsing rounds larger numbers, which would give different records one key or id.
  return typeof field === "string" || Number.isSafeInteger(field) ? String(field) : undefined;
}
