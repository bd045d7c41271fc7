// The contract between a schema format and a typed topic.

import type { SchemaType } from "./schema.js";

/**
 * Where a record carries its schema's id: in the header `__value_schema_id` or `__key_schema_id`,
 * or in five bytes in front of the data.
 */
export type IdPlace = "header" | "prefix";

/** A schema that another schema uses. The client looks it up or registers it first. */
export interface ReferencedSchema {
  /** Avro: the type's full name. Protobuf: the imported path. */
  readonly name: string;
  /** Default: `name`. */
  readonly subject?: string | undefined;
  /** The schema's text. */
  readonly schema: string;
  readonly references?: readonly ReferencedSchema[] | undefined;
}

/** A schema with the text of everything that it references. */
export interface SchemaSource {
  readonly schemaType: SchemaType;
  readonly schema: string;
  readonly references: readonly ReferencedSchema[];
}

/** Decodes a payload. `indexes` is the path of a Protobuf message in its file. */
export type PayloadReader<Out> = (payload: Uint8Array, indexes: readonly number[]) => Out;

/** Hears of a record that may be misread. */
export type Warn = (warning: string) => void;

/** Encodes with one schema, and decodes what other schemas wrote. Methods throw `DataError`. */
export interface SchemaCodec<In, Out> {
  readonly source: SchemaSource;
  /** The path of a Protobuf message in its file. */
  readonly indexes?: readonly number[];
  write(value: In): Uint8Array;
  readerOf(writer: SchemaSource, warn?: Warn): PayloadReader<Out>;
}

/** The result of `avro()` and `protobuf()`: a topic's codec whose schema is in the registry. */
export interface SchemaSerde<In, Out = In> {
  /** For `client.topic`; not for applications. */
  readonly "~codec": SchemaCodec<In, Out>;
}

/** Returns each referenced schema once, behind the schemas that it references itself. */
export function referencesInOrder({ references }: SchemaSource): readonly ReferencedSchema[] {
  const ordered = new Map<string, ReferencedSchema>();
  const visit = (reference: ReferencedSchema): void => {
    if (!ordered.has(reference.name)) {
      reference.references?.forEach(visit);
      ordered.set(reference.name, reference);
    }
  };
  references.forEach(visit);
  return [...ordered.values()];
}

/**
 * Parses a schema behind its references, each of them once. As in the registry, a name belongs to
 * the schema that lists it, so two schemas may reference different versions under one name.
 */
export function parseWithReferences<Parsed>(
  source: SchemaSource,
  parse: (text: string, references: ReadonlyMap<string, Parsed>) => Parsed,
): Parsed {
  const known = new Map<string, Map<unknown, Parsed>>();
  const visit = ({ schema, references }: Omit<ReferencedSchema, "name">): Parsed => {
    const byReferences = known.get(schema) ?? new Map<unknown, Parsed>();
    const key = references?.length ? references : undefined;
    const parsed =
      byReferences.get(key) ??
      parse(schema, new Map(references?.map((each) => [each.name, visit(each)])));
    known.set(schema, byReferences.set(key, parsed));
    return parsed;
  };
  return visit(source);
}
