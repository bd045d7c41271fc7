// The broker validates JSON for the dashboard, whose content security policy forbids the code that
// the validator generates.

import type { SchemaVersion } from "../schema.js";
import { internalsOf, type RegistryCallOptions, type SchemaRegistry } from "../schema-registry.js";

/** Returns why a JSON text does not match a version, or undefined. */
export async function jsonProblem(
  registry: SchemaRegistry,
  { subject, version }: Pick<SchemaVersion, "subject" | "version">,
  json: string,
  options: RegistryCallOptions = {},
): Promise<string | undefined> {
  const path = `/subjects/${encodeURIComponent(subject)}/versions/${version}/validate`;
  return (await internalsOf(registry).post<{ problem?: string }>(path, options, { json })).problem;
}
