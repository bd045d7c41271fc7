// Validates JSON text against a JSON Schema from the registry, for the CLI, the dashboard and HTTP.

import { Ajv, type ErrorObject } from "ajv";
import { Ajv2019 } from "ajv/dist/2019.js";
import { Ajv2020 } from "ajv/dist/2020.js";
import Ajv04 from "ajv-draft-04";
import { compilePattern } from "./compile-pattern.js";
import { multipleOf } from "./multiple-of.js";

/** The registry has checked the schemas themselves. `format` is an annotation. */
const OPTIONS = {
  strict: false,
  logger: false,
  // Otherwise every object has the properties `constructor` and `toString`.
  ownProperties: true,
  validateSchema: false,
  validateFormats: false,
  code: { regExp: Object.assign(compilePattern, { code: "compilePattern" }) },
} as const;

function validatorFor(
  draft: string,
): Pick<Ajv, "addKeyword" | "addSchema" | "compile" | "removeKeyword"> {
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

/** `$async` is Ajv's own keyword. It would make the result a promise. */
const parseSchema = (text: string): { readonly $schema?: string } =>
  JSON.parse(text, (name, value: unknown) =>
    name === "$async" && value === true ? undefined : value,
  );

/**
 * Returns the function that describes why a JSON text is invalid, or returns undefined. That function
 * throws a `SyntaxError` for other text.
 * @param references each one behind those that it references
 */
export function jsonValidation(
  text: string,
  references: readonly { readonly name: string; readonly schema: string }[],
): (json: string) => string | undefined {
  const schema = parseSchema(text);
  const ajv = validatorFor(String(schema.$schema));
  if (!String(schema.$schema).includes("draft-04")) {
    // Ajv refuses this keyword of draft 4, which later drafts ignore.
    ajv.removeKeyword("id");
  }
  ajv.removeKeyword("multipleOf");
  ajv.addKeyword(multipleOf);
  for (const reference of references) {
    ajv.addSchema(parseSchema(reference.schema), reference.name);
  }
  const validate = ajv.compile(schema);
  return (json) => {
    const value: unknown = JSON.parse(json);
    try {
      return validate(value) ? undefined : (validate.errors ?? []).map(describe).join(", ");
    } catch (error) {
      if (error instanceof RangeError) {
        return "$ is nested too deeply to be validated";
      }
      throw error;
    }
  };
}
