// Compares two schema texts of one format.

import { type Format, incompatibilities, type ParsedSchema } from "../formats/format.js";
import { finish } from "../formats/work.js";

export const parse = (format: Format, schema: unknown, references = new Map()) =>
  finish(format.parse(typeof schema === "string" ? schema : JSON.stringify(schema), references));

/** Returns why `reader` cannot read the data of `writer`. */
export const compare = (format: Format, reader: unknown, writer: unknown) =>
  compareParsed(format, parse(format, reader), parse(format, writer));

export const compareParsed = (format: Format, reader: ParsedSchema, writer: ParsedSchema) =>
  finish(incompatibilities(format, reader, writer));

export const normalized = (parsed: ParsedSchema): string => finish(parsed.normalized());
