// Versions as responses show them.

import { inSlices } from "@millrace/schema-formats";
import type { Fields, Version } from "../state/records.js";
import type { Call } from "./call.js";
import { SchemaLoader } from "./schema-loader.js";

/** Returns a schema's text; with `format=serialized`, a Protobuf schema's descriptor. */
export async function requestedText(call: Call, version: Version): Promise<string> {
  if (version.schemaType !== "PROTOBUF" || call.parameters.get("format") !== "serialized") {
    return version.schema;
  }
  if (version.descriptor !== undefined) {
    return version.descriptor;
  }
  const parsed = await new SchemaLoader(call).parse(version, version.subject);
  const work = parsed.serialized?.();
  return work === undefined ? version.schema : await inSlices(work, call.pause);
}

export function schemaView(version: Version, schema = version.schema): Fields {
  const { guid, metadata, references, ruleSet, schemaType } = version;
  const listed = references.length > 0 ? references : undefined;
  return { guid, schemaType, references: listed, metadata, ruleSet, schema };
}

export function versionView(stored: Version, schema = stored.schema): Fields {
  const { deleted, id, subject, version } = stored;
  return { subject, version, id, ...schemaView(stored, schema), deleted: deleted || undefined };
}
