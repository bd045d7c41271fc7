// The JSON Schema format: drafts 4, 6, 7, 2019-09 and 2020-12.

import { alphabetically, parseJson, writeJson } from "@millrace/schema-formats";
import { DEPTH_MAX } from "../../limits.js";
import type { Format, ParsedSchema } from "../format.js";
import { JsonComparison } from "./compare-json.js";
import { JsonDocument } from "./json-document.js";
import { assertValidSchema, resolveUri } from "./meta-schemas.js";

interface JsonSchema extends ParsedSchema {
  readonly document: JsonDocument;
}

/** A nested object takes two levels of JSON: the schema and its `properties`. */
const JSON_DEPTH_MAX = 2 * DEPTH_MAX + 2;

export const jsonSchema: Format<JsonSchema> = {
  *parse(text, references) {
    const json = yield* parseJson(text, JSON_DEPTH_MAX);
    yield* assertValidSchema(json);
    const documents = new Map([...references].map(([name, { document }]) => [name, document]));
    return {
      document: yield* JsonDocument.read(json, documents, resolveUri),
      canonical: yield* writeJson(json),
      normalized: () => writeJson(json, alphabetically),
    };
  },

  *compare(reader, writer, budget) {
    const comparison = new JsonComparison(budget);
    // A subschema that several places share reports the same incompatibility for each.
    return [
      ...new Set(yield* comparison.compare(reader.document.root, [writer.document.root], "")),
    ];
  },
};
