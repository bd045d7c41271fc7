// Translates between schemas with the text of their references, and the registry's versions.

import { MillraceError } from "@millrace/protocol";
import type { Schema, SchemaReference, SchemaVersion } from "./schema.js";
import { internalsOf, type RegistryCallOptions, type SchemaRegistry } from "./schema-registry.js";
import type { ReferencedSchema, SchemaSource, Warn } from "./schema-serde.js";

/** Fetches everything that a schema references, each version once. */
export async function resolveSource(
  registry: Pick<SchemaRegistry, "get">,
  root: Schema,
  options: RegistryCallOptions = {},
): Promise<SchemaSource> {
  const fetched = new Map<string, SchemaSource>();
  const resolve = async ({ schemaType, schema, references }: Schema): Promise<SchemaSource> => {
    const resolved: ReferencedSchema[] = [];
    for (const { name, subject, version } of references ?? []) {
      const key = `${version} ${subject}`;
      const source =
        fetched.get(key) ?? (await resolve(await registry.get(subject, version, options)));
      fetched.set(key, source);
      resolved.push({ name, subject, schema: source.schema, references: source.references });
    }
    return { schemaType, schema, references: resolved };
  };
  return resolve(root);
}

/** Fetches the schema with this id or GUID, and its references. */
export async function fetchSource(
  registry: SchemaRegistry,
  id: number | string,
  options: RegistryCallOptions = {},
): Promise<SchemaSource> {
  return resolveSource(registry, await registry.getById(id, options), options);
}

/** Returns the function that logs a warning about the records of one schema. */
export function schemaWarner(registry: SchemaRegistry, id: number | string): Warn {
  const { logger } = internalsOf(registry).runtime;
  return (warning) => logger.warn({ source: "schema" }, `schema ${id}: ${warning}`);
}

/** The registry tells `0.0` from `0`, as Confluent's does, but `JSON.parse` does not. */
const WHOLE_DEFAULT = /"default":[[{]?(?:"[^"]*":)?-?\d+[,}\]]/;
const PARSED_FILE_HINT =
  ". If it was registered from a file, pass that file's text, because parsed JSON turns a default of 0.0 into 0";

/**
 * Returns the subject's version that has this schema. The look-up comes first, so a client whose
 * schema is registered needs no permission to write the subject.
 */
export async function findVersion(
  registry: SchemaRegistry,
  { subject, source }: { readonly subject: string; readonly source: SchemaSource },
  mayRegister: boolean,
): Promise<SchemaVersion> {
  const { schemaType } = source;
  const references: SchemaReference[] = [];
  for (const { name, subject = name, schema, references: nested = [] } of source.references) {
    const target = { subject, source: { schemaType, schema, references: nested } };
    const { version } = await findVersion(registry, target, mayRegister);
    references.push({ name, subject, version });
  }
  const schema = { schemaType, schema: source.schema, references };
  const found = await registry.find(subject, schema);
  if (found === undefined && !mayRegister) {
    const hint = schemaType === "AVRO" && WHOLE_DEFAULT.test(source.schema) ? PARSED_FILE_HINT : "";
    throw new MillraceError(
      "RESOURCE_NOT_FOUND",
      `the subject ${subject} does not have this schema; register it, or pass register: true${hint}`,
      { details: { subject } },
    );
  }
  return found ?? registry.register(subject, schema);
}
