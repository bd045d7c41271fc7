// The broker validates JSON for the dashboard, whose content security policy forbids the code that
// the validator generates.

import type { SchemaVersion } from "../schema.js";
import {
  internalsOf,
  isNotFound,
  type RegistryCallOptions,
  type SchemaRegistry,
} from "../schema-registry.js";

/** Returns why a JSON text does not match a version, or undefined. */
export async function jsonProblem(
  registry: SchemaRegistry,
  { subject, version }: Pick<SchemaVersion, "subject" | "version">,
  json: string,
  options: RegistryCallOptions = {},
): Promise<string | undefined> {
  const path = `/subjects/${encodeURIComponent(subject)}/versions/${version}/validate`;
  try {
    return (await internalsOf(registry).post<{ problem?: string }>(path, options, { json }))
      .problem;
  } catch (error) {
    // A broker of an earlier release lacks the path.
    if (isNotFound(error)) {
      return undefined;
    }
    throw error;
  }
}
