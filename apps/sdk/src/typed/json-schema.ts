// The JSON Schema of a validator, for the registry.

import { refusal } from "@millrace/client-core";
import type { RecordPart } from "@millrace/client-schemas";
import { reasonOf } from "@millrace/protocol";
import type { StandardSchema } from "./standard-schema.js";

interface ZodOverride {
  readonly zodSchema: { readonly _zod: { readonly def: { type: string; coerce?: boolean } } };
  readonly jsonSchema: object;
}

const NOT_JSON = /^(?:bigint|custom|date|function|map|nan|set|symbol|transform|undefined|void)$/;

/** Zod refuses every date, although `z.coerce.date()` reads the text that JSON makes of one. */
const zodWithDates = {
  unrepresentable: "any",
  override({ jsonSchema, zodSchema }: ZodOverride): void {
    const { coerce, type } = zodSchema._zod.def;
    if (type === "date" && coerce === true) {
      Object.assign(jsonSchema, { type: ["string", "number"] });
    } else if (NOT_JSON.test(type)) {
      throw new Error(`the type ${type} cannot be represented in JSON Schema`);
    }
  },
};

/** The input's schema describes the records, because transformations apply only when reading. */
export function jsonSchemaOf(validator: StandardSchema, part: RecordPart): string {
  const { jsonSchema, vendor } = validator["~standard"];
  if (jsonSchema === undefined) {
    throw refusal(
      `${part}: register needs a JSON Schema, which this ${vendor} validator does not provide; use Zod 4.2, ArkType 2.1.28, or toStandardJsonSchema() of @valibot/to-json-schema`,
    );
  }
  // Every registry client validates draft 7.
  const convert = (options = {}): string =>
    JSON.stringify(jsonSchema.input({ target: "draft-07", ...options }));
  try {
    try {
      return convert();
    } catch (error) {
      if (vendor !== "zod" || !reasonOf(error).startsWith("Date")) {
        throw error;
      }
      return convert({ libraryOptions: zodWithDates });
    }
  } catch (error) {
    throw refusal(
      `${part}: register cannot express the validator as JSON Schema: ${reasonOf(error)}. Describe the JSON that is written, and convert it afterwards, as in z.iso.datetime().pipe(z.coerce.date())`,
    );
  }
}
