// Reads an Avro schema by the specification (version 1.12), and rewrites its JSON canonically.
// avsc cannot do this job in a broker: it compiles every record type with `new Function`.

import { type Json, JsonNumber, type JsonObject, parseJson } from "../json/json-text.js";
import { DEPTH_MAX, NAME_LENGTH_MAX } from "../limits.js";
import { SchemaError } from "../schema-error.js";
import type { Work } from "../work.js";
import {
  type AvroType,
  type LogicalType,
  type Named,
  type NamedType,
  primitives,
  type RecordType,
  typeName,
} from "./avro-type.js";

/** A nested record takes three levels of JSON: the record, its fields, and the field. */
const JSON_DEPTH_MAX = 3 * DEPTH_MAX + 3;
const NAME = /^[A-Za-z_]\w*$/;
const primitiveTypes = new Map<string, AvroType>(primitives.map((kind) => [kind, { kind }]));

interface ParseContext {
  readonly path: string;
  readonly namespace: string;
  readonly depth: number;
}

/** A type, and its canonical JSON. */
type Read = readonly [type: AvroType, json: Json];

function fail({ path }: ParseContext, problem: string): never {
  throw new SchemaError(`${path || "/"}: ${problem}`);
}

const shortNameOf = (name: string): string => name.slice(name.lastIndexOf(".") + 1);
const namespaceOf = (name: string): string => name.slice(0, Math.max(0, name.lastIndexOf(".")));
const qualified = (name: string, namespace: string): string =>
  (name.includes(".") || namespace === "" ? name : `${namespace}.${name}`).replace(/^\./, "");

function member(json: JsonObject, key: string, place: ParseContext): Json {
  const value = json.get(key);
  return value === undefined ? fail(place, `"${key}" is missing`) : value;
}

function nameIn(json: JsonObject, place: ParseContext): string {
  const name = member(json, "name", place);
  return typeof name === "string" ? name : fail(place, '"name" must be a string');
}

const areStrings = (value: Json): value is string[] =>
  Array.isArray(value) && value.every((item) => typeof item === "string");

function logicalTypeOf(json: JsonObject): LogicalType | undefined {
  const name = json.get("logicalType");
  const parameter = (key: string): number => {
    const value = json.get(key);
    return name === "decimal" && value instanceof JsonNumber ? value.value : 0;
  };
  return typeof name === "string"
    ? { name, precision: parameter("precision"), scale: parameter("scale") }
    : undefined;
}

/** Rewrites the objects of the JSON tree in place. */
class AvroParser {
  /** The types that the schema itself defines. */
  readonly defined = new Map<string, NamedType>();
  readonly #referenced: ReadonlyMap<string, NamedType>;
  readonly #isLenient: boolean;

  constructor(referenced: ReadonlyMap<string, NamedType>, isLenient: boolean) {
    this.#referenced = referenced;
    this.#isLenient = isLenient;
  }

  /** Reports a broken rule that does not prevent encoding and decoding. */
  #violation(place: ParseContext, problem: string): void {
    if (!this.#isLenient) {
      fail(place, problem);
    }
  }

  #checkName(name: string, place: ParseContext): void {
    if (!NAME.test(name)) {
      const rule = "use letters, digits and _, and no digit first";
      this.#violation(place, `${JSON.stringify(name)} is not a valid name: ${rule}`);
    }
  }

  #aliases(json: JsonObject, place: ParseContext): string[] {
    const aliases = json.get("aliases") ?? [];
    if (!areStrings(aliases)) {
      this.#violation(place, '"aliases" must be an array of strings');
      return [];
    }
    return aliases;
  }

  *read(json: Json, outer: ParseContext = { path: "", namespace: "", depth: 0 }): Work<Read> {
    yield;
    if (typeof json === "string") {
      return this.#byName(json, outer);
    }
    if (json === null && this.#isLenient) {
      return this.#byName("null", outer);
    }
    const place = { ...outer, depth: outer.depth + 1 };
    if (place.depth > DEPTH_MAX) {
      this.#violation(place, `types are nested deeper than ${DEPTH_MAX} levels`);
    }
    if (Array.isArray(json)) {
      return yield* this.#union(json, place);
    }
    return json instanceof Map
      ? yield* this.#object(json, place)
      : fail(place, "a type must be a name, an object or an array");
  }

  #byName(name: string, place: ParseContext): Read {
    const primitive = primitiveTypes.get(name);
    if (primitive !== undefined) {
      return [primitive, name];
    }
    const find = (key: string): NamedType | undefined =>
      this.defined.get(key) ?? this.#referenced.get(key);
    const type =
      find(qualified(name, place.namespace)) ??
      find(name) ??
      fail(place, `the type ${JSON.stringify(name)} is unknown: define it, or add a reference`);
    return [type, namespaceOf(type.name) === place.namespace ? type.shortName : type.name];
  }

  *#union(json: readonly Json[], place: ParseContext): Work<Read> {
    const read: Read[] = [];
    for (const branch of json) {
      read.push(yield* this.read(branch, place));
    }
    const seen = new Set<string>();
    for (const [branch] of read) {
      if (branch.kind === "union") {
        this.#violation(place, "a union cannot contain a union directly");
      }
      const key = `${branch.kind} ${typeName(branch)}`;
      if (seen.has(key)) {
        this.#violation(place, `the union contains ${typeName(branch)} twice`);
      }
      seen.add(key);
    }
    return [{ kind: "union", branches: read.map(([type]) => type) }, read.map(([, each]) => each)];
  }

  *#object(json: JsonObject, place: ParseContext): Work<Read> {
    const kind = member(json, "type", place);
    switch (kind) {
      case "record":
      case "error":
        return [yield* this.#record(json, place), json];
      case "enum":
        return [this.#enum(json, place), json];
      case "fixed":
        return [this.#fixed(json, place), json];
      case "array":
      case "map":
        return [
          { kind, element: yield* this.#child(json, kind === "map" ? "values" : "items", place) },
          json,
        ];
      default: {
        if (typeof kind !== "string") {
          this.#violation(place, '"type" must be a name here');
          return yield* this.read(kind, place);
        }
        const [type, name] = this.#byName(kind, place);
        const annotated = "name" in type ? type : { ...type, logical: logicalTypeOf(json) };
        return [annotated, json.size === 1 ? name : json];
      }
    }
  }

  *#child(json: JsonObject, key: string, place: ParseContext): Work<AvroType> {
    const [type, canonical] = yield* this.read(member(json, key, place), place);
    json.set(key, canonical);
    return type;
  }

  *#record(json: JsonObject, outer: ParseContext): Work<AvroType> {
    const record: RecordType = { ...this.#named(json, outer), kind: "record", fields: new Map() };
    this.defined.set(record.name, record);
    const fields = member(json, "fields", outer);
    if (!Array.isArray(fields) || !fields.every((field) => field instanceof Map)) {
      fail(outer, '"fields" must be an array of objects');
    }
    const namespace = namespaceOf(record.name);
    for (const field of fields) {
      const name = nameIn(field, outer);
      const place = { path: `${outer.path}/${name}`, namespace, depth: outer.depth };
      this.#checkName(name, place);
      if (record.fields.has(name)) {
        this.#violation(place, "the field is declared twice");
      }
      record.fields.set(name, {
        name,
        aliases: this.#aliases(field, place),
        type: yield* this.#child(field, "type", place),
        default: field.get("default"),
      });
    }
    return record;
  }

  #enum(json: JsonObject, place: ParseContext): AvroType {
    const named = this.#named(json, place);
    const listed = member(json, "symbols", place);
    if (!areStrings(listed)) {
      fail(place, '"symbols" must be an array of strings');
    }
    const symbols = new Set(listed);
    for (const symbol of symbols) {
      this.#checkName(symbol, place);
    }
    if (symbols.size < listed.length) {
      this.#violation(place, `the enum ${named.name} lists a symbol twice`);
    }
    const fallback = json.get("default") ?? null;
    if (fallback !== null && !symbols.has(fallback as string)) {
      this.#violation(place, `the default of the enum ${named.name} is none of its symbols`);
    }
    const symbol = typeof fallback === "string" ? fallback : undefined;
    return this.#define({ ...named, kind: "enum", symbols: listed, default: symbol });
  }

  #fixed(json: JsonObject, place: ParseContext): AvroType {
    const size = member(json, "size", place);
    if (!(size instanceof JsonNumber && Number.isSafeInteger(size.value) && size.value >= 0)) {
      fail(place, '"size" must be a whole number that is not negative');
    }
    return this.#define({ ...this.#named(json, place), kind: "fixed", size: size.value });
  }

  #define(type: NamedType): NamedType {
    this.defined.set(type.name, type);
    return type;
  }

  #named(json: JsonObject, place: ParseContext): Named {
    const given = json.get("namespace") ?? place.namespace;
    if (typeof given !== "string") {
      this.#violation(place, '"namespace" must be a string');
    }
    const name = qualified(
      nameIn(json, place),
      typeof given === "string" ? given : place.namespace,
    );
    const [shortName, namespace] = [shortNameOf(name), namespaceOf(name)];
    if (name.length > NAME_LENGTH_MAX) {
      this.#violation(place, `a full name has at most ${NAME_LENGTH_MAX} characters`);
    }
    // Namespaces are not checked, because schemas in use have hyphens in theirs.
    this.#checkName(shortName, place);
    if (this.defined.has(name) || primitiveTypes.has(name)) {
      this.#violation(place, `the type ${name} is defined twice`);
    }
    json.set("name", shortName).set("namespace", namespace);
    if (namespace === place.namespace) {
      json.delete("namespace");
    }
    const aliases = this.#aliases(json, place).map(shortNameOf);
    return { name, shortName, aliases: new Set(aliases), logical: logicalTypeOf(json) };
  }
}

export interface ParsedAvro {
  readonly root: AvroType;
  /** The named types of the schema and of its references. */
  readonly types: ReadonlyMap<string, NamedType>;
  /** The schema's canonical JSON. */
  readonly json: Json;
}

/**
 * Parses a schema. The text may have comments, as it may for Avro's Java library.
 * @param isLenient skips the rules that a codec does not depend on
 * @throws SchemaError
 */
export function* parseAvro(
  text: string,
  references: Iterable<ParsedAvro>,
  isLenient = false,
): Work<ParsedAvro> {
  const types = new Map([...new Set(references)].flatMap((each) => [...each.types]));
  const parser = new AvroParser(types, isLenient);
  const [root, json] = yield* parser.read(yield* parseJson(text, JSON_DEPTH_MAX, true));
  for (const [name, type] of parser.defined) {
    types.set(name, type);
  }
  return { root, types, json };
}
