// One field of a JSON value, as the text of a key or an id.

/** The field's text, or else a hint that says why there is none. */
export type Field =
  | { readonly text: string; readonly hint?: undefined }
  | { readonly text?: undefined; readonly hint: string };

export function fieldOf(json: string, path: readonly string[]): Field {
  let field: unknown;
  try {
    field = JSON.parse(json);
  } catch {
    return { hint: "The value is not JSON." };
  }
  for (const name of path) {
    const owner = typeof field === "object" && field !== null ? field : {};
    field = Object.hasOwn(owner, name) ? Reflect.get(owner, name) : undefined;
  }
  if (field === undefined) {
    return { hint: "The field is missing. Dots in its name lead into nested objects." };
  }
  if (typeof field === "string" || Number.isSafeInteger(field)) {
    return { text: String(field) };
  }
  // Parsing rounds larger numbers, which would give different records one key or id.
  return Number.isInteger(field)
    ? { hint: "A number must be below 2^53. Put a larger one in quotes." }
    : { hint: "The field must be text or a whole number." };
}
