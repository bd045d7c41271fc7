// An Avro schema as a graph of types.

import type { Json } from "../json/json-text.js";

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

export interface LogicalType {
  readonly name: string;
  /** The parameters of a decimal; otherwise 0. */
  readonly precision: number;
  readonly scale: number;
}

interface Annotated {
  readonly logical?: LogicalType | undefined;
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
  readonly symbols: readonly string[];
  /** The symbol that a reader uses in place of an unknown one. */
  readonly default: string | undefined;
};
export type UnionType = Annotated & {
  readonly kind: "union";
  readonly branches: readonly AvroType[];
};
export type NamedType =
  RecordType | EnumType | (Named & { readonly kind: "fixed"; readonly size: number });

export type AvroType =
  | NamedType
  | (Annotated & { readonly kind: (typeof primitives)[number] })
  | (Annotated & { readonly kind: "array" | "map"; readonly element: AvroType })
  | UnionType;

export const typeName = (type: AvroType): string => ("name" in type ? type.name : type.kind);

/** The types that can read a written type, besides itself. */
export const promotions: Partial<Record<AvroType["kind"], readonly AvroType["kind"][]>> = {
  int: ["long", "float", "double"],
  long: ["float", "double"],
  float: ["double"],
  string: ["bytes"],
  bytes: ["string"],
};
