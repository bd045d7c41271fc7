// Turns a schema document into constraints. A `$ref` resolves within the document or to a
// registered reference; an address is a name here and is never fetched.

import { finish, type Json, type JsonObject, type Work } from "@millrace/schema-formats";
import { DEPTH_MAX, NAME_LENGTH_MAX, SUBSCHEMAS_MAX } from "../../limits.js";
import { invalidSchema } from "../../registry-error.js";
import { anything, type Constraint, combination, nothing } from "./constraint.js";
import { readOpaque, readRules, withoutUnevaluated } from "./read-rules.js";

export type ResolveUri = (base: string, reference: string) => string;

const schemaMaps = new Set([
  ...["properties", "patternProperties", "$defs", "definitions"],
  ...["dependencies", "dependentSchemas"],
]);
const dataKeywords = new Set(["enum", "const", "default", "examples"]);

function splitFragment(uri: string): [address: string, fragment: string] {
  const at = uri.indexOf("#");
  return at < 0 ? [uri, ""] : [uri.slice(0, at), uri.slice(at + 1)];
}

function atPointer(root: Json, pointer: string): Json | undefined {
  let value: Json | undefined = root;
  for (const segment of pointer.split("/").slice(1)) {
    const key = percentDecoded(segment).replaceAll("~1", "/").replaceAll("~0", "~");
    if (Array.isArray(value)) {
      value = value[Number(key)];
    } else {
      value = value instanceof Map ? value.get(key) : undefined;
    }
  }
  return value;
}

function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

export class JsonDocument {
  #root: Constraint = nothing;
  readonly #json: Json;
  /** The draft is 2019-09 or later. A schema without a known `$schema` counts as draft 7. */
  readonly #isModern: boolean;
  readonly #resolveUri: ResolveUri;
  readonly #references: ReadonlyMap<string, JsonDocument>;
  /** The schemas with an `$id` or an anchor, by URI. */
  readonly #identified = new Map<string, Json>();
  readonly #bases = new Map<JsonObject, string>();
  readonly #compiled = new Map<JsonObject, Constraint>();
  readonly #targets = new Map<string, Constraint>();
  /** A queue instead of recursion, because a chain of `$ref` can be arbitrarily long. */
  readonly #pending: (readonly [JsonObject, Constraint])[] = [];

  private constructor(
    json: Json,
    references: ReadonlyMap<string, JsonDocument>,
    resolveUri: ResolveUri,
  ) {
    this.#json = json;
    const dialect = json instanceof Map ? json.get("$schema") : undefined;
    this.#isModern = typeof dialect === "string" && /2019-09|2020-12/.test(dialect);
    this.#resolveUri = resolveUri;
    this.#references = references;
    this.#identified.set("", json);
  }

  /** @throws RegistryError `invalidSchema` */
  static *read(
    json: Json,
    references: ReadonlyMap<string, JsonDocument>,
    resolveUri: ResolveUri,
  ): Work<JsonDocument> {
    const document = new JsonDocument(json, references, resolveUri);
    yield* document.#index(json, "", 1);
    document.#root = yield* document.#compile(json);
    return document;
  }

  get root(): Constraint {
    return this.#root;
  }

  *#index(schema: Json, outerBase: string, depth: number): Work {
    if (!(schema instanceof Map)) {
      return;
    }
    if (depth > DEPTH_MAX) {
      throw invalidSchema(`schemas are nested deeper than ${DEPTH_MAX} levels`);
    }
    if (this.#bases.size >= SUBSCHEMAS_MAX) {
      throw invalidSchema(`a JSON Schema has at most ${SUBSCHEMAS_MAX} subschemas`);
    }
    yield;
    const base = this.#identify(schema, outerBase);
    this.#bases.set(schema, base);
    for (const [keyword, value] of schema) {
      if (typeof value === "object" && !dataKeywords.has(keyword)) {
        const isMap = value instanceof Map && schemaMaps.has(keyword);
        for (const child of isMap ? value.values() : [value].flat()) {
          yield* this.#index(child, base, depth + 1);
        }
      }
    }
  }

  /** Notes the URIs of a schema, and returns its base URI. */
  #identify(schema: JsonObject, outerBase: string): string {
    const id = schema.get("$id") ?? schema.get("id");
    const uri = typeof id === "string" ? this.#uri(outerBase, id) : undefined;
    const [base, fragment] = splitFragment(uri ?? outerBase);
    if (uri !== undefined && (base !== outerBase || fragment !== "")) {
      this.#identified.set(fragment === "" ? base : uri, schema);
    }
    const anchor = schema.get("$anchor") ?? schema.get("$dynamicAnchor");
    if (typeof anchor === "string") {
      this.#identified.set(`${base}#${anchor}`, schema);
    }
    return base;
  }

  #uri(base: string, reference: string): string {
    if (base.length + reference.length > 2 * NAME_LENGTH_MAX) {
      throw invalidSchema(`the URI ${reference} is too long`);
    }
    try {
      return reference.startsWith("#") ? base + reference : this.#resolveUri(base, reference);
    } catch {
      throw invalidSchema(`${JSON.stringify(reference)} is not a valid URI`);
    }
  }

  *#compile(schema: Json): Work<Constraint> {
    const constraint = this.#constraintOf(schema);
    if (this.#pending.length === 1) {
      // The loop also visits the entries that it appends.
      for (const [each, { children }] of this.#pending) {
        for (const part of this.#partsOf(each)) {
          children.push(part);
        }
        yield;
      }
      yield* assertNoCycle(this.#pending.splice(0).map(([, each]) => each));
    }
    return constraint;
  }

  readonly #constraintOf = (schema: Json): Constraint => {
    if (typeof schema === "boolean") {
      return schema ? anything : nothing;
    }
    if (!(schema instanceof Map)) {
      throw invalidSchema("a subschema must be an object or a boolean");
    }
    let constraint = this.#compiled.get(schema);
    if (constraint === undefined) {
      constraint = combination("allOf", []);
      this.#compiled.set(schema, constraint);
      this.#pending.push([schema, constraint]);
    }
    return constraint;
  };

  #partsOf(given: JsonObject): Constraint[] {
    const reference = given.get("$ref");
    const targets =
      typeof reference === "string" ? [this.#target(reference, this.#bases.get(given) ?? "")] : [];
    if (targets.length > 0 && !this.#isModern) {
      // Up to draft 7, the keywords beside a `$ref` have no effect.
      return targets;
    }
    const schema = this.#isModern ? withoutUnevaluated(given) : given;
    const parts: Constraint[] = [readRules(schema, this.#constraintOf), ...targets];
    for (const keyword of ["allOf", "anyOf", "oneOf"] as const) {
      const branches = schema.get(keyword);
      if (Array.isArray(branches)) {
        parts.push(combination(keyword, branches.map(this.#constraintOf)));
      }
    }
    return [...parts, ...readOpaque(schema, parts, this.#constraintOf)];
  }

  #target(reference: string, base: string): Constraint {
    const key = `${base} ${reference}`;
    const target = this.#targets.get(key) ?? this.#resolve(reference, base);
    if (target === undefined) {
      const remedy = "the registry fetches nothing, so register that schema and add a reference";
      throw invalidSchema(`the $ref ${JSON.stringify(reference)} has no target; ${remedy}`);
    }
    this.#targets.set(key, target);
    return target;
  }

  #resolve(reference: string, base: string): Constraint | undefined {
    const [address, fragment] = splitFragment(this.#uri(base, reference));
    if (this.#identified.has(address)) {
      const schema = this.#find(address, fragment);
      return schema === undefined ? undefined : this.#constraintOf(schema);
    }
    const named =
      this.#references.get(address) ?? this.#references.get(splitFragment(reference)[0]);
    const other =
      named ?? [...this.#references.values()].find((each) => each.#identified.has(address));
    if (other === undefined) {
      return undefined;
    }
    const rootBase = other.#bases.get(other.#json as JsonObject) ?? "";
    const schema = other.#find(other.#identified.has(address) ? address : rootBase, fragment);
    return schema === undefined ? undefined : finish(other.#compile(schema));
  }

  #find(address: string, fragment: string): Json | undefined {
    return fragment === "" || fragment.startsWith("/")
      ? atPointer(this.#identified.get(address) ?? null, fragment)
      : this.#identified.get(`${address}#${fragment}`);
  }
}

/** Refuses a schema that applies itself to the same value again: no validator would finish. */
function* assertNoCycle(constraints: readonly Constraint[]): Work {
  const heights = new Map<Constraint, number>();
  const visit = (constraint: Constraint, depth: number): number => {
    const isInPlace =
      constraint.type === "opaque"
        ? !/^(contains|unevaluated)/.test(constraint.keyword)
        : constraint.type !== "rules";
    let height = isInPlace ? heights.get(constraint) : 0;
    if (height === -1) {
      throw invalidSchema("a $ref is cyclic: it leads back to itself without entering a value");
    }
    // Each level of `allOf` or `anyOf` takes two constraints.
    if (depth + (height ?? 0) > 2 * DEPTH_MAX) {
      throw invalidSchema(`a chain of $ref is nested deeper than ${2 * DEPTH_MAX} levels`);
    }
    if (height === undefined) {
      heights.set(constraint, -1);
      height = constraint.children.reduce((most, c) => Math.max(most, 1 + visit(c, depth + 1)), 0);
      heights.set(constraint, height);
    }
    return height;
  };
  for (const constraint of constraints) {
    visit(constraint, 0);
    yield;
  }
}
