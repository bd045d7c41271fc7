// Encodes JSON text with a subject's latest schema, for the CLI, the dashboard and HTTP.

import { isMillraceError } from "@millrace/protocol";
import type { SchemaVersion } from "../schema.js";
import { type RecordPart, SchemaStamp } from "../schema-id.js";
import { isNotFound, type RegistryCallOptions, type SchemaRegistry } from "../schema-registry.js";
import type { IdPlace, SchemaSource } from "../schema-serde.js";
import { resolveSource } from "../schema-sources.js";
import { type JsonCodec, loadJsonCodec } from "./json-codec.js";

export interface PartEncoder extends Pick<JsonCodec, "fromJson" | "shape"> {
  readonly version: SchemaVersion;
  readonly source: SchemaSource;
  /** Adds the schema's id to a record with the result of `fromJson`. */
  readonly stamp: SchemaStamp;
}

/** A broker without a registry, and a user who may not read the subject, produce plain records. */
const meansNoSchema = (error: unknown): boolean =>
  isNotFound(error) ||
  (isMillraceError(error) &&
    (error.code === "UNSUPPORTED_VERSION" || error.code.endsWith("_AUTHORIZATION_FAILED")));

/** Returns undefined if the subject has no schema for this client. */
export function latestVersion(
  registry: SchemaRegistry,
  subject: string,
  options: RegistryCallOptions,
): Promise<SchemaVersion | undefined> {
  return registry
    .get(subject, "latest", options)
    .catch((error: unknown) => (meansNoSchema(error) ? undefined : Promise.reject(error)));
}

export async function loadPartEncoder(
  registry: Pick<SchemaRegistry, "get">,
  version: SchemaVersion,
  options: {
    readonly part: RecordPart;
    readonly idIn?: IdPlace | undefined;
    /** The Protobuf message, by its name or its path. Default: the schema's first. */
    readonly message?: string | readonly number[] | undefined;
  },
): Promise<PartEncoder> {
  const { part, idIn, message } = options;
  const source = await resolveSource(registry, version);
  const { fromJson, indexes, shape } = await loadJsonCodec(source, message);
  const place = idIn ?? (source.schemaType === "JSON" ? "header" : "prefix");
  return {
    version,
    source,
    fromJson,
    shape,
    stamp: new SchemaStamp(version, { part, place, indexes }),
  };
}
