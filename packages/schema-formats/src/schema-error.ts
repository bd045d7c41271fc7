// The error for a schema that cannot be parsed.

/** The message names the place in the schema, and the problem. */
export class SchemaError extends Error {
  override readonly name = "SchemaError";
}
