// Checks a schema against the meta-schema of its draft. Ajv compiles only the meta-schemas that it
// ships with; a user's schema is the data that they validate.

import { type Json, JsonNumber, type Work } from "@millrace/schema-formats";
import { Ajv, type Options } from "ajv";
import { Ajv2019 } from "ajv/dist/2019.js";
import { Ajv2020 } from "ajv/dist/2020.js";
import draft4 from "ajv-draft-04";
import { invalidSchema } from "../../registry-error.js";
import type { ResolveUri } from "./json-document.js";

type Validator = Pick<Ajv, "defaultMeta" | "errors" | "opts" | "validate">;

const options: Options = { validateFormats: false, strict: false, logger: false };

function once<T>(create: () => T): () => T {
  let value: T | undefined;
  return () => {
    value ??= create();
    return value;
  };
}

const draft7 = once<Validator>(() => new Ajv(options));
const drafts: Readonly<Record<string, () => Validator>> = {
  "draft-04": once(() => new draft4.default(options)),
  "2019-09": once(() => new Ajv2019(options)),
  "2020-12": once(() => new Ajv2020(options)),
};

export const resolveUri: ResolveUri = (base, reference) =>
  draft7().opts.uriResolver.resolve(base, reference);

function* plain(json: Json, key = ""): Work<unknown> {
  if (json instanceof Map) {
    yield;
    const members: [string, unknown][] = [];
    for (const [name, member] of json) {
      members.push([name, yield* plain(member, name)]);
    }
    return Object.fromEntries(members);
  }
  if (Array.isArray(json)) {
    const items: unknown[] = [];
    // Ajv compares all pairs of an enum's values, which takes quadratic time.
    for (const item of key === "enum" ? json.slice(0, 1) : json) {
      items.push(yield* plain(item));
    }
    return items;
  }
  return json instanceof JsonNumber ? json.value : json;
}

/**
 * A schema without a known `$schema` counts as draft 7.
 * @throws RegistryError `invalidSchema`
 */
export function* assertValidSchema(json: Json): Work {
  const dialect = json instanceof Map ? json.get("$schema") : undefined;
  const draft = Object.keys(drafts).find(
    (name) => typeof dialect === "string" && dialect.includes(name),
  );
  const ajv = (drafts[draft ?? ""] ?? draft7)();
  const schema = yield* plain(json);
  yield;
  if (!ajv.validate(ajv.defaultMeta() as string, schema)) {
    const [error] = ajv.errors ?? [];
    throw invalidSchema(`${error?.instancePath || "/"}: ${error?.message}`);
  }
}
