// Imports the schemas of a topic's subjects from a backup, in case they were deleted permanently.
// The import keeps their ids, and never changes a version that the registry has.

import { textBytes } from "@millrace/client-core";
import { SCHEMAS_TOPIC } from "@millrace/controller";
import { readBatch } from "@millrace/protocol";
import { createTextDecoder } from "@millrace/runtime";
import { SchemaImport } from "@millrace/schema-registry";
import { DECOMPRESSED_BYTES_MAX } from "../../partitions/appending/compressed-contents.js";
import { demandFeature } from "../../util/missing-feature.js";
import type { PlannedTopic } from "../feature-state.js";
import type { RegistryShares } from "./shared.js";

interface VersionName {
  readonly subject: string;
  readonly version: number;
}

interface StoredVersion extends VersionName {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

const decoder = createTextDecoder();
const parsed = <T>(bytes: Uint8Array): T => JSON.parse(decoder.decode(bytes)) as T;
const nameOf = ({ subject, version }: VersionName): string => `${version}/${subject}`;

/** Returns the versions of the subjects `TOPIC-key` and `TOPIC-value`, and those they refer to. */
async function versionsOf({
  broker,
  readInternal,
  sourceName: topic,
}: PlannedTopic & { readonly broker: RegistryShares }): Promise<Set<StoredVersion>> {
  const limits = { compute: broker.runtime.compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
  const stored = new Map<string, StoredVersion>();
  const use = async (batch: Uint8Array): Promise<void> => {
    for (const { key, value } of await readBatch(batch, 0, limits)) {
      const name = key && parsed<VersionName & { readonly keytype: string }>(key);
      if (key !== null && name?.keytype === "SCHEMA") {
        stored.delete(nameOf(name));
        if (value !== null) {
          const bytes = { key: new Uint8Array(key), value: new Uint8Array(value) };
          stored.set(nameOf(name), { ...name, ...bytes });
        }
      }
    }
  };
  await readInternal({ topic: SCHEMAS_TOPIC, partition: 0 }, use);
  const subjects = [`${topic}-key`, `${topic}-value`];
  const needed = new Set([...stored.values()].filter((it) => subjects.includes(it.subject)));
  for (const { value } of needed) {
    const { references = [] } = parsed<{ readonly references?: readonly VersionName[] }>(value);
    for (const referenced of references.flatMap((name) => stored.get(nameOf(name)) ?? [])) {
      needed.add(referenced);
    }
  }
  return needed;
}

/** Returns a version's key or value under another subject. */
const renamed = (bytes: Uint8Array, subject: string): Uint8Array =>
  textBytes(JSON.stringify({ ...parsed<object>(bytes), subject }));

/** @throws MillraceError the registry's refusal, or the backup's damage */
export async function loadSchemas(
  planned: PlannedTopic & { readonly broker: RegistryShares },
): Promise<void> {
  const { broker, caller, config, name, sourceName: topic } = planned;
  const collected = new SchemaImport(broker.runtime.compute);
  // A topic that enforces its schemas takes only those of the subjects with its own name.
  const { checksKeySchema, checksValueSchema } = config;
  const enforced = [...(checksKeySchema ? ["key"] : []), ...(checksValueSchema ? ["value"] : [])];
  const twins = new Map(enforced.map((part) => [`${topic}-${part}`, `${name}-${part}`]));
  for (const { key, subject, value } of await versionsOf(planned)) {
    collected.add(0, key, value);
    const twin = twins.get(subject) ?? subject;
    if (twin !== subject) {
      collected.add(0, renamed(key, twin), renamed(value, twin));
    }
  }
  for (const body of collected.parts()) {
    const parameters = new Map<string, string>();
    await demandFeature(broker.registry, "schemas").execute(
      { operation: "importRecords", subject: "", parameters, body },
      caller,
    );
  }
}
