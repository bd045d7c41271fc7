// Validates JSON text against a JSON Schema from the registry.

import { DataError, referencesInOrder, type SchemaSource } from "@millrace/client-schemas/internal";
import { Ajv, type ErrorObject } from "ajv";
import { Ajv2019 } from "ajv/dist/2019.js";
import { Ajv2020 } from "ajv/dist/2020.js";
import Ajv04 from "ajv-draft-04";

/** Many patterns have escapes, such as `\-`, that JavaScript refuses in its Unicode mode. */
export function compilePattern(pattern: string): RegExp {
  try {
    return new RegExp(pattern, "u");
  } catch {
    return new RegExp(pattern);
  }
}

/** The registry has checked the schemas themselves. `format` is an annotation. */
const OPTIONS = {
  strict: false,
  validateSchema: false,
  validateFormats: false,
  code: { regExp: Object.assign(compilePattern, { code: "compilePattern" }) },
} as const;

function validatorFor(draft: string): Pick<Ajv, "addSchema" | "compile" | "removeKeyword"> {
  if (draft.includes("draft-04")) {
    return new Ajv04.default(OPTIONS);
  }
  if (draft.includes("2019-09")) {
    return new Ajv2019(OPTIONS);
  }
  return draft.includes("2020-12") ? new Ajv2020(OPTIONS) : new Ajv(OPTIONS);
}

/** Adds the name or the values that Ajv leaves out of its message. */
function describe({ instancePath, message, params, propertyName }: ErrorObject): string {
  const extra: unknown = params["additionalProperty"] ?? params["unevaluatedProperty"];
  if (extra !== undefined) {
    return `$${instancePath} has the property ${JSON.stringify(extra)}, which the schema does not declare`;
  }
  const detail: unknown = params["allowedValues"] ?? params["allowedValue"] ?? propertyName;
  const shown = detail === undefined ? "" : `: ${JSON.stringify(detail).slice(0, 200)}`;
  return `$${instancePath} ${message}${shown}`;
}

/** The returned function throws a `DataError` or a `SyntaxError`. */
export function jsonValidation(source: SchemaSource): (text: string) => void {
  const schema = JSON.parse(source.schema);
  const ajv = validatorFor(String(schema.$schema));
  if (!String(schema.$schema).includes("draft-04")) {
    // Ajv refuses this keyword of draft 4, which later drafts ignore.
    ajv.removeKeyword("id");
  }
  for (const reference of referencesInOrder(source)) {
    ajv.addSchema(JSON.parse(reference.schema), reference.name);
  }
  const validate = ajv.compile(schema);
  return (text) => {
    if (!validate(JSON.parse(text))) {
      throw new DataError((validate.errors ?? []).map(describe).join(", "));
    }
  };
}
