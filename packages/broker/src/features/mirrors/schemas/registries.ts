// Reads both schema registries, and imports into this cluster's. An import never overwrites or
// removes a schema.

import { textBytes } from "@millrace/client-core";
import { reasonOf } from "@millrace/protocol";
import {
  contentOf,
  type Fields,
  RegistryError,
  SchemaImport,
  type Version,
} from "@millrace/schema-registry";
import { demandFeature } from "../../../util/missing-feature.js";
import type { SourceRegistry } from "../sources/source.js";
import type { MirrorServices } from "../workers/worker.js";

const PAGE_VERSIONS = 200;

/** A key and a value of the registry's log. */
export type Entry = readonly [object, object];

const jsonBytes = (value: unknown): Uint8Array => textBytes(JSON.stringify(value));

async function allVersions(
  readPage: (query: [string, string][]) => Promise<unknown>,
): Promise<Version[]> {
  const versions: Version[] = [];
  for (let isFull = true; isFull;) {
    const page = ((await readPage([
      ["deleted", "true"],
      ["offset", String(versions.length)],
      ["limit", String(PAGE_VERSIONS)],
    ])) ?? []) as readonly (Version & Fields)[];
    versions.push(
      ...page.map((each) => ({ ...each, ...contentOf(each), deleted: each.deleted === true })),
    );
    isFull = page.length === PAGE_VERSIONS;
  }
  return versions;
}

export const sourceVersions = (registry: SourceRegistry): Promise<Version[]> =>
  allVersions((query) => registry.get(`/schemas?${query.map((pair) => pair.join("=")).join("&")}`));

export const ownVersions = ({ broker }: MirrorServices): Promise<Version[]> =>
  allVersions(async (query) => {
    const request = {
      operation: "listSchemas",
      subject: "",
      parameters: new Map(query),
      body: "",
    } as const;
    return JSON.parse(await demandFeature(broker.registry, "schemas").executeAsNode(request));
  });

export const versionEntry = (value: Version): Entry => [
  { keytype: "SCHEMA", subject: value.subject, version: value.version },
  value,
];

/** Returns the registry's reason if it refuses the entries. */
export async function importEntries(
  { broker }: MirrorServices,
  entries: readonly Entry[],
): Promise<string | undefined> {
  const collected = new SchemaImport(broker.runtime.compute);
  try {
    for (const [index, [key, value]] of entries.entries()) {
      collected.add(index, jsonBytes(key), jsonBytes(value));
    }
    for (const body of collected.parts()) {
      const request = {
        operation: "importRecords",
        subject: "",
        parameters: new Map(),
        body,
      } as const;
      await demandFeature(broker.registry, "schemas").executeAsNode(request);
    }
    return undefined;
  } catch (error) {
    if (error instanceof RegistryError) {
      return reasonOf(error);
    }
    throw error;
  }
}
