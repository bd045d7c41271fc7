// An Avro schema as a graph of types.

import type { Json } from "../json-text.js";

export const primitives = [
  "null",
  "boolean",
  "int",
  "long",
  "float",
  "double",
  "bytes",
  "string",
] as const;

interface Annotated {
  /** The logical type with its parameters, such as `decimal(9,2)`. */
  readonly logical?: string | undefined;
}

export interface Named extends Annotated {
  /** The full name. */
  readonly name: string;
  /** The unqualified name, and those of the aliases. Schema resolution ignores namespaces. */
  readonly shortName: string;
  readonly aliases: ReadonlySet<string>;
}

export interface AvroField {
  readonly name: string;
  readonly aliases: readonly string[];
  readonly type: AvroType;
  readonly default: Json | undefined;
}

export type RecordType = Named & {
  readonly kind: "record";
  readonly fields: Map<string, AvroField>;
};
export type EnumType = Named & {
  readonly kind: "enum";
  readonly symbols: ReadonlySet<string>;
  readonly hasDefault: boolean;
};
export type NamedType =
  | RecordType
  | EnumType
  | (Named & { readonly kind: "fixed"; readonly size: number });

export type AvroType =
  | NamedType
  | (Annotated & { readonly kind: (typeof primitives)[number] })
  | (Annotated & { readonly kind: "array" | "map"; readonly element: AvroType })
  | (Annotated & { readonly kind: "union"; readonly branches: readonly AvroType[] });

export const typeName = (type: AvroType): string => ("name" in type ? type.name : type.kind);
