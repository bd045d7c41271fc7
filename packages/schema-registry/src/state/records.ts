// The registry's records.

import type { SchemaType } from "../formats/format.js";

export const compatibilityLevels = [
  "NONE",
  "BACKWARD",
  "BACKWARD_TRANSITIVE",
  "FORWARD",
  "FORWARD_TRANSITIVE",
  "FULL",
  "FULL_TRANSITIVE",
] as const;
export type CompatibilityLevel = (typeof compatibilityLevels)[number];

export const modes = ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"] as const;
export type Mode = (typeof modes)[number];

export type Fields = Readonly<Record<string, unknown>>;

export interface Reference {
  /** The name under which the schema's text uses the other schema. */
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

/** Everything that an id stands for. */
export interface Content {
  readonly schemaType: SchemaType;
  readonly schema: string;
  readonly references: readonly Reference[];
  /** The parts of a data contract. Clients interpret them; the registry stores them. */
  readonly metadata?: Fields | undefined;
  readonly ruleSet?: Fields | undefined;
}

/** One version of a subject. */
export interface Version extends Content {
  readonly subject: string;
  readonly version: number;
  readonly id: number;
  readonly guid: string;
  /** The version is soft-deleted: hidden in its subject, but still found by its id. */
  readonly deleted: boolean;
  /** The base64 file descriptor, if a Protobuf schema was registered as one. */
  readonly descriptor?: string | undefined;
}

export interface Config {
  readonly compatibilityLevel?: CompatibilityLevel;
  readonly normalize?: boolean;
  /** A metadata property. Only versions that have the same value in it are compared. */
  readonly compatibilityGroup?: string;
}

/** The ids that this cluster issues since it began to share its schemas with another. */
export interface IdRange {
  readonly name: string;
  readonly lastId: number;
}

/** A null `value` removes the entry. The subject of a global setting is empty. */
export type RegistryRecord =
  | {
      readonly kind: "schema";
      readonly subject: string;
      readonly version: number;
      readonly value: Version | null;
    }
  | { readonly kind: "config"; readonly subject: string; readonly value: Config | null }
  | { readonly kind: "mode"; readonly subject: string; readonly value: Mode | null }
  /** Keeps the highest id after compaction has removed its schema. */
  | { readonly kind: "maxId"; readonly value: number; readonly range?: IdRange | undefined };

export const versionRecord = (value: Version): RegistryRecord => ({
  kind: "schema",
  subject: value.subject,
  version: value.version,
  value,
});
