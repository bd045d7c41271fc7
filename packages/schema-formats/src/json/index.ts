/**
 * JSON with exact numbers. The SDK loads this entry at its start, and the parsers only with a schema.
 * @packageDocumentation
 */

export { SchemaError } from "../schema-error.js";
export { finish } from "../work.js";
export { type Json, JsonNumber, parseJson } from "./json-text.js";
