// Validates JSON text against a JSON Schema from the registry.

import { DataError, referencesInOrder, type SchemaSource } from "@millrace/client-schemas/internal";
import { Ajv } from "ajv";
import { Ajv2019 } from "ajv/dist/2019.js";
import { Ajv2020 } from "ajv/dist/2020.js";
import Ajv04 from "ajv-draft-04";

/** The registry has checked the schemas themselves. `format` is an annotation. */
const OPTIONS = { strict: false, validateSchema: false, validateFormats: false } as const;

function validatorFor(draft: string): Pick<Ajv, "addSchema" | "compile" | "errorsText"> {
  if (draft.includes("draft-04")) {
    return new Ajv04.default(OPTIONS);
  }
  if (draft.includes("2019-09")) {
    return new Ajv2019(OPTIONS);
  }
  return draft.includes("2020-12") ? new Ajv2020(OPTIONS) : new Ajv(OPTIONS);
}

/** The returned function throws a `DataError` or a `SyntaxError`. */
export function jsonValidation(source: SchemaSource): (text: string) => void {
  const schema = JSON.parse(source.schema);
  const ajv = validatorFor(String(schema.$schema));
  for (const reference of referencesInOrder(source)) {
    ajv.addSchema(JSON.parse(reference.schema), reference.name);
  }
  const validate = ajv.compile(schema);
  return (text) => {
    if (!validate(JSON.parse(text))) {
      throw new DataError(ajv.errorsText(validate.errors, { dataVar: "$" }));
    }
  };
}
