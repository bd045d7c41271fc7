// The limits that keep one schema from stalling a broker.

export { DEPTH_MAX, NAME_LENGTH_MAX } from "@millrace/schema-formats";

/** The largest schema, in bytes of UTF-8. */
export const SCHEMA_BYTES_MAX = 1024 * 1024;
/** The longest subject, which is also the longest name that an ACL can hold. */
export const SUBJECT_LENGTH_MAX = 249;
/** The most references of one schema. */
export const REFERENCES_MAX = 1000;
/** The most text that one request reads from referenced schemas, in characters. */
export const REFERENCED_LENGTH_MAX = 32 * SCHEMA_BYTES_MAX;
/** The wire format holds an id as a signed 32-bit number. Versions have the same range. */
export const ID_MAX = 2 ** 31 - 1;
/** The most objects in a JSON Schema. Each costs far more to compile than the two bytes of `{}`. */
export const SUBSCHEMAS_MAX = 50_000;
