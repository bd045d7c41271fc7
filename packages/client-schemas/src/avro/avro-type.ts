// Parses an Avro schema. The registry checks its rules; this parser needs only its structure.

import { DataError } from "../encoding/data-error.js";
import { exactJson, parseExactJson } from "../encoding/exact-json.js";
import { type Fields, isFields } from "../encoding/scalars.js";
import { referencesInOrder, type SchemaSource } from "../schema-serde.js";

const primitives = [
  "null",
  "boolean",
  "int",
  "long",
  "float",
  "double",
  "bytes",
  "string",
] as const;

interface Named {
  readonly name: string;
  readonly aliases: readonly string[];
}

export interface AvroField extends Named {
  readonly type: AvroType;
  /** The default in Avro's JSON form; undefined if there is none. */
  readonly default: unknown;
}

export interface AvroRecord extends Named {
  readonly kind: "record";
  readonly fields: Map<string, AvroField>;
}

export interface AvroUnion {
  readonly kind: "union";
  readonly branches: readonly AvroType[];
  /** Values are `{ branchName: value }`, because two branches look alike. */
  readonly isWrapped: boolean;
}

export type AvroType =
  | { readonly kind: (typeof primitives)[number] }
  | { readonly kind: "array" | "map"; readonly items: AvroType }
  | (Named & { readonly kind: "fixed"; readonly size: number })
  | (Named & { readonly kind: "enum"; readonly symbols: string[]; readonly default: unknown })
  | AvroRecord
  | AvroUnion;

export const nameOf = (type: AvroType): string => ("name" in type ? type.name : type.kind);

/** Types with the same appearance cannot be told apart in JSON. */
const appearances: Partial<Record<AvroType["kind"], string>> = {
  int: "number",
  long: "number",
  float: "number",
  double: "number",
  bytes: "string",
  fixed: "string",
  enum: "string",
  map: "record",
};

export const appearanceOf = ({ kind }: AvroType): string => appearances[kind] ?? kind;

function required<T>(node: Fields, key: string, fits: (value: unknown) => boolean): T {
  if (!fits(node[key])) {
    throw new DataError(`"${key}" is missing or wrong in ${exactJson(node).slice(0, 80)}`);
  }
  return node[key] as T;
}

const isText = (value: unknown): boolean => typeof value === "string";
const isPresent = (value: unknown): boolean => value !== undefined;
const aliasesOf = ({ aliases }: Fields): string[] => (Array.isArray(aliases) ? aliases : []);
const fullName = (name: string, namespace: string): string =>
  name.includes(".") || namespace === "" ? name : `${namespace}.${name}`;

class Parser {
  readonly #named = new Map<string, AvroType>();

  parse(node: unknown, namespace: string): AvroType {
    if (Array.isArray(node)) {
      const branches = node.map((branch) => this.parse(branch, namespace));
      const isWrapped = new Set(branches.map(appearanceOf)).size < branches.length;
      return { kind: "union", branches, isWrapped };
    }
    if (!isFields(node)) {
      return this.#lookUp(String(node), namespace);
    }
    const kind = required<unknown>(node, "type", isPresent);
    if (kind === "array" || kind === "map") {
      const items = required(node, kind === "array" ? "items" : "values", isPresent);
      return { kind, items: this.parse(items, namespace) };
    }
    const isNamed = kind === "record" || kind === "error" || kind === "enum" || kind === "fixed";
    return isNamed ? this.#define(node, namespace) : this.parse(kind, namespace);
  }

  #lookUp(name: string, namespace: string): AvroType {
    const kind = primitives.find((primitive) => primitive === name);
    const type = kind
      ? { kind }
      : (this.#named.get(fullName(name, namespace)) ?? this.#named.get(name));
    if (type === undefined) {
      throw new DataError(
        `the type ${name} is not defined; define it, or add it to the references`,
      );
    }
    return type;
  }

  #define(node: Fields, outer: string): AvroType {
    const { type: kind, namespace } = node;
    const short = required<string>(node, "name", isText);
    const name = fullName(short, typeof namespace === "string" ? namespace : outer);
    const named = { name, aliases: aliasesOf(node) };
    const add = <T extends AvroType>(type: T): T => {
      this.#named.set(name, type);
      return type;
    };
    if (kind === "fixed") {
      return add({ ...named, kind, size: required<number>(node, "size", Number.isSafeInteger) });
    }
    if (kind === "enum") {
      const symbols = required<string[]>(node, "symbols", Array.isArray);
      return add({ ...named, kind, symbols, default: node["default"] });
    }
    // The record is known before its fields are parsed, because they may refer to it.
    const record = add<AvroRecord>({ ...named, kind: "record", fields: new Map() });
    const inner = name.slice(0, Math.max(0, name.lastIndexOf(".")));
    const areFields = (list: unknown): boolean => Array.isArray(list) && list.every(isFields);
    for (const field of required<Fields[]>(node, "fields", areFields)) {
      const fieldName = required<string>(field, "name", isText);
      record.fields.set(fieldName, {
        name: fieldName,
        aliases: aliasesOf(field),
        type: this.parse(required(field, "type", isPresent), inner),
        default: field["default"],
      });
    }
    return record;
  }
}

/** @throws DataError, SyntaxError */
export function parseAvro(source: SchemaSource): AvroType {
  const parser = new Parser();
  for (const { schema } of referencesInOrder(source)) {
    parser.parse(parseExactJson(schema), "");
  }
  return parser.parse(parseExactJson(source.schema), "");
}

export const wrap = (union: AvroUnion, branch: AvroType, value: unknown): unknown =>
  union.isWrapped && branch.kind !== "null" ? { [nameOf(branch)]: value } : value;

/** Converts a default from Avro's JSON form. Each call returns a new value. */
export function defaultOf(type: AvroType, json: unknown): unknown {
  switch (type.kind) {
    case "long":
      return BigInt(json as number | bigint);
    case "float":
    case "double":
      return Number(json);
    case "bytes":
    case "fixed":
      return Uint8Array.from(json as string, (character) => character.charCodeAt(0));
    case "array":
      return (json as unknown[]).map((item) => defaultOf(type.items, item));
    case "map":
      return Object.fromEntries(
        Object.entries(json as Fields).map(([key, item]) => [key, defaultOf(type.items, item)]),
      );
    case "record":
      return Object.fromEntries(
        [...type.fields].map(([name, field]) => {
          const given = Object.hasOwn(json as Fields, name)
            ? (json as Fields)[name]
            : field.default;
          return [name, defaultOf(field.type, given)];
        }),
      );
    case "union": {
      const branch = type.branches.find((each) => appearanceOf(each) === appearanceOfValue(json));
      return branch === undefined ? json : wrap(type, branch, defaultOf(branch, json));
    }
    default:
      return json;
  }
}

/** Returns the appearance of the types that could hold a value. */
export function appearanceOfValue(value: unknown): string {
  if (value === null || value === undefined) {
    return "null";
  }
  if (typeof value === "object") {
    return Array.isArray(value) ? "array" : ArrayBuffer.isView(value) ? "string" : "record";
  }
  return typeof value === "bigint" ? "number" : typeof value;
}
