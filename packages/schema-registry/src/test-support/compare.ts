// Compares two schema texts of one format.

import { type Format, incompatibilities } from "../formats/format.js";

export const parse = (format: Format, schema: unknown, references = new Map()) =>
  format.parse(typeof schema === "string" ? schema : JSON.stringify(schema), references);

/** Returns why `reader` cannot read the data of `writer`. */
export const compare = (format: Format, reader: unknown, writer: unknown) =>
  incompatibilities(format, parse(format, reader), parse(format, writer));
