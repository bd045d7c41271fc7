// Reads an Avro schema by the specification (version 1.12), and rewrites its JSON canonically.
// avsc cannot do this job in a broker: it compiles every record type with `new Function`.

import { DEPTH_MAX, NAME_LENGTH_MAX } from "../../limits.js";
import { invalidSchema } from "../../registry-error.js";
import { type Json, JsonNumber, type JsonObject, printJson } from "../json-text.js";
import type { Work } from "../work.js";
import {
  type AvroType,
  type Named,
  type NamedType,
  primitives,
  type RecordType,
  typeName,
} from "./avro-type.js";

const NAME = /^[A-Za-z_]\w*$/;
const primitiveTypes = new Map<string, AvroType>(primitives.map((kind) => [kind, { kind }]));

interface Place {
  readonly path: string;
  readonly namespace: string;
  readonly depth: number;
}

/** A type, and its canonical JSON. */
type Read = readonly [type: AvroType, json: Json];

function fail({ path }: Place, problem: string): never {
  throw invalidSchema(`${path || "/"}: ${problem}`);
}

const shortNameOf = (name: string): string => name.slice(name.lastIndexOf(".") + 1);
const namespaceOf = (name: string): string => name.slice(0, Math.max(0, name.lastIndexOf(".")));
const qualified = (name: string, namespace: string): string =>
  (name.includes(".") || namespace === "" ? name : `${namespace}.${name}`).replace(/^\./, "");

function member(json: JsonObject, key: string, place: Place): Json {
  const value = json.get(key);
  return value === undefined ? fail(place, `"${key}" is missing`) : value;
}

function nameIn(json: JsonObject, place: Place): string {
  const name = member(json, "name", place);
  return typeof name === "string" ? name : fail(place, '"name" must be a string');
}

function strings(value: Json, key: string, place: Place): string[] {
  return Array.isArray(value) && value.every((item) => typeof item === "string")
    ? value
    : fail(place, `"${key}" must be an array of strings`);
}

function assertName(name: string, place: Place): void {
  if (!NAME.test(name)) {
    const rule = "use letters, digits and _, and no digit first";
    fail(place, `${JSON.stringify(name)} is not a valid name: ${rule}`);
  }
}

function logicalTypeOf(json: JsonObject): string | undefined {
  const logical = json.get("logicalType");
  if (logical !== "decimal") {
    return typeof logical === "string" ? logical : undefined;
  }
  const parameter = (key: string): string => printJson(json.get(key) ?? new JsonNumber("0"));
  return `decimal(${parameter("precision")},${parameter("scale")})`;
}

/** Rewrites the objects of the JSON tree in place. */
export class AvroParser {
  /** The types that the schema itself defines. */
  readonly defined = new Map<string, NamedType>();
  readonly #referenced: ReadonlyMap<string, NamedType>;

  constructor(referenced: ReadonlyMap<string, NamedType>) {
    this.#referenced = referenced;
  }

  *read(json: Json, outer: Place = { path: "", namespace: "", depth: 0 }): Work<Read> {
    yield;
    if (typeof json === "string") {
      return this.#byName(json, outer);
    }
    const place = { ...outer, depth: outer.depth + 1 };
    if (place.depth > DEPTH_MAX) {
      fail(place, `types are nested deeper than ${DEPTH_MAX} levels`);
    }
    if (Array.isArray(json)) {
      return yield* this.#union(json, place);
    }
    return json instanceof Map
      ? yield* this.#object(json, place)
      : fail(place, "a type must be a name, an object or an array");
  }

  #byName(name: string, place: Place): Read {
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

  *#union(json: readonly Json[], place: Place): Work<Read> {
    const read: Read[] = [];
    for (const branch of json) {
      read.push(yield* this.read(branch, place));
    }
    const seen = new Set<string>();
    for (const [branch] of read) {
      if (branch.kind === "union") {
        fail(place, "a union cannot contain a union directly");
      }
      const key = `${branch.kind} ${typeName(branch)}`;
      if (seen.has(key)) {
        fail(place, `the union contains ${typeName(branch)} twice`);
      }
      seen.add(key);
    }
    return [{ kind: "union", branches: read.map(([type]) => type) }, read.map(([, each]) => each)];
  }

  *#object(json: JsonObject, place: Place): Work<Read> {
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
        const [type, name] =
          typeof kind === "string"
            ? this.#byName(kind, place)
            : fail(place, '"type" must be a name here');
        const annotated = "name" in type ? type : { ...type, logical: logicalTypeOf(json) };
        return [annotated, json.size === 1 ? name : json];
      }
    }
  }

  *#child(json: JsonObject, key: string, place: Place): Work<AvroType> {
    const [type, canonical] = yield* this.read(member(json, key, place), place);
    json.set(key, canonical);
    return type;
  }

  *#record(json: JsonObject, outer: Place): Work<AvroType> {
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
      assertName(name, place);
      if (record.fields.has(name)) {
        fail(place, "the field is declared twice");
      }
      record.fields.set(name, {
        name,
        aliases: strings(field.get("aliases") ?? [], "aliases", place),
        type: yield* this.#child(field, "type", place),
        default: field.get("default"),
      });
    }
    return record;
  }

  #enum(json: JsonObject, place: Place): AvroType {
    const named = this.#named(json, place);
    const listed = strings(member(json, "symbols", place), "symbols", place);
    const symbols = new Set(listed);
    for (const symbol of symbols) {
      assertName(symbol, place);
    }
    if (symbols.size < listed.length) {
      fail(place, `the enum ${named.name} lists a symbol twice`);
    }
    const fallback = json.get("default") ?? null;
    if (fallback !== null && !symbols.has(fallback as string)) {
      fail(place, `the default of the enum ${named.name} is none of its symbols`);
    }
    return this.#define({ ...named, kind: "enum", symbols, hasDefault: fallback !== null });
  }

  #fixed(json: JsonObject, place: Place): AvroType {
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

  #named(json: JsonObject, place: Place): Named {
    const given = json.get("namespace") ?? place.namespace;
    if (typeof given !== "string") {
      fail(place, '"namespace" must be a string');
    }
    const name = qualified(nameIn(json, place), given);
    const [shortName, namespace] = [shortNameOf(name), namespaceOf(name)];
    if (name.length > NAME_LENGTH_MAX) {
      fail(place, `a full name has at most ${NAME_LENGTH_MAX} characters`);
    }
    // Namespaces are not checked: schemas in use have hyphens in theirs, which Java accepts.
    assertName(shortName, place);
    if (this.defined.has(name) || primitiveTypes.has(name)) {
      fail(place, `the type ${name} is defined twice`);
    }
    json.set("name", shortName).set("namespace", namespace);
    if (namespace === place.namespace) {
      json.delete("namespace");
    }
    const aliases = strings(json.get("aliases") ?? [], "aliases", place).map(shortNameOf);
    return { name, shortName, aliases: new Set(aliases), logical: logicalTypeOf(json) };
  }
}
