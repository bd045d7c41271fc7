// The Avro format.

import { alphabetically, type ParsedAvro, parseAvro, writeJson } from "@millrace/schema-formats";
import type { Format, ParsedSchema } from "../format.js";
import { AvroComparison } from "./compare-avro.js";

type AvroSchema = ParsedSchema & ParsedAvro;

const keyOrder = "name namespace type doc fields symbols items values size default".split(" ");
const ranks = new Map(keyOrder.map((key, rank) => [key, rank]));
const byRank = (one: string, other: string): number =>
  (ranks.get(one) ?? ranks.size) - (ranks.get(other) ?? ranks.size);

export const avro: Format<AvroSchema> = {
  *parse(text, references) {
    const { json, root, types } = yield* parseAvro(text, references.values());
    return {
      json,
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
