/**
 * The parsers that Millrace's schema registry and clients share. Applications do not need them.
 * @packageDocumentation
 */

export { SchemaError } from "./schema-error.js";
