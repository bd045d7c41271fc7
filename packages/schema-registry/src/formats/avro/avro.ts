// The Avro format.

import { DEPTH_MAX } from "../../limits.js";
import type { Format, ParsedSchema } from "../format.js";
import { alphabetically, parseJson, writeJson } from "../json-text.js";
import type { AvroType, NamedType } from "./avro-type.js";
import { AvroComparison } from "./compare-avro.js";
import { AvroParser } from "./parse-avro.js";

interface AvroSchema extends ParsedSchema {
  readonly root: AvroType;
  /** The named types of the schema and of its references. */
  readonly types: ReadonlyMap<string, NamedType>;
}

/** A nested record takes three levels of JSON: the record, its fields, and the field. */
const JSON_DEPTH_MAX = 3 * DEPTH_MAX + 3;

const keyOrder = "name namespace type doc fields symbols items values size default".split(" ");
const ranks = new Map(keyOrder.map((key, rank) => [key, rank]));
const byRank = (one: string, other: string): number =>
  (ranks.get(one) ?? ranks.size) - (ranks.get(other) ?? ranks.size);

export const avro: Format<AvroSchema> = {
  *parse(text, references) {
    const types = new Map([...new Set(references.values())].flatMap((each) => [...each.types]));
    const parser = new AvroParser(types);
    const [root, json] = yield* parser.read(yield* parseJson(text, JSON_DEPTH_MAX));
    for (const [name, type] of parser.defined) {
      types.set(name, type);
    }
    return {
      root,
      types,
      canonical: yield* writeJson(json, byRank),
      normalized: () =>
        writeJson(json, (one, other) => byRank(one, other) || alphabetically(one, other)),
    };
  },

  *compare(reader, writer, budget) {
    const comparison = new AvroComparison(budget);
    yield* comparison.compare(reader.root, writer.root, "");
    return comparison.found;
  },
};
