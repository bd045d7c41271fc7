// Compares two schema texts of one format.

import { finish } from "@millrace/schema-formats";
import {
  type Format,
  incompatibilities,
  type ParsedSchema,
  parseSchema,
} from "../formats/format.js";

export const parse = (format: Format, schema: unknown, references = new Map()) =>
  finish(
    parseSchema(format, typeof schema === "string" ? schema : JSON.stringify(schema), references),
  );

/** Returns why `reader` cannot read the data of `writer`. */
export const compare = (format: Format, reader: unknown, writer: unknown) =>
  compareParsed(format, parse(format, reader), parse(format, writer));

export const compareParsed = (format: Format, reader: ParsedSchema, writer: ParsedSchema) =>
  finish(incompatibilities(format, reader, writer));

export const normalized = (parsed: ParsedSchema): string => finish(parsed.normalized());
