// Closes the objects of a validator's JSON Schema. `z.object` and its peers ignore unknown
// properties, so their schemas are open, and the registry could never accept a new property:
// earlier records might hold anything under its name. A closed schema rules that out, provided that
// the producer sends declared properties only.

import { InvalidDataError } from "./serde.js";

type Path = readonly (string | number)[];

/** The keywords that lead to the objects of a value. A boolean schema has none of them. */
interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly patternProperties?: Readonly<Record<string, Schema>>;
  additionalProperties?: Schema | boolean;
  readonly items?: Schema | Schema[];
  readonly additionalItems?: Schema;
  readonly allOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null;

const additionalOf = ({ additionalProperties: rest }: Schema): Schema | undefined =>
  typeof rest === "object" ? rest : undefined;

/** Returns false if the type, a required property or a tag excludes a branch of a union. */
function mayDescribe(branch: Schema, value: Record<string, unknown>): boolean {
  const { properties = {}, required = [], type } = branch;
  const fitsTag = ([name, property]: [string, Schema]): boolean => {
    const tags = property.const === undefined ? property.enum : [property.const];
    return tags === undefined || value[name] === undefined || tags.includes(value[name]);
  };
  return (
    (type === undefined || [type].flat().includes(Array.isArray(value) ? "array" : "object")) &&
    required.every((name) => Object.hasOwn(value, name)) &&
    Object.entries(properties).every(fitsTag)
  );
}

/** A draft 7 schema whose objects are closed, unless they describe their other properties. */
export class ClosedSchema {
  readonly text: string;
  readonly #root: Schema;
  /** The objects that the validator itself leaves open. */
  readonly #closed = new Set<Schema>();

  constructor(openText: string) {
    this.#root = JSON.parse(openText) as Schema;
    const all = this.#reachableFrom([this.#root]);
    // The members of an intersection would forbid each other's properties.
    const intersected = this.#reachableFrom(
      [...all].flatMap(({ allOf = [] }) => (allOf.length > 1 ? allOf : [])),
    );
    for (const schema of all) {
      const isSilent = (schema.additionalProperties ?? schema.patternProperties) === undefined;
      if (schema.properties !== undefined && isSilent && !intersected.has(schema)) {
        schema.additionalProperties = false;
        this.#closed.add(schema);
      }
    }
    this.text = JSON.stringify(this.#root);
  }

  /** @throws InvalidDataError if a value that the validator accepts has an undeclared property */
  refuseUndeclared(json: unknown): void {
    const path = this.#find(this.#root, json);
    if (path !== undefined) {
      const message = "the registered schema lacks this property; declare it, or remove it";
      throw new InvalidDataError([{ message, path }]);
    }
  }

  /** Returns the path of the first undeclared property. */
  #find(schema: Schema | undefined, value: unknown): Path | undefined {
    if (schema === undefined || !isObject(value)) {
      return undefined;
    }
    return (
      this.#inMembers(schema, value) ??
      this.#find(this.#targetOf(schema), value) ??
      this.#find(schema.allOf?.[0], value) ??
      this.#inUnion(schema.anyOf ?? schema.oneOf, value)
    );
  }

  #inMembers(schema: Schema, value: Record<string, unknown>): Path | undefined {
    const { additionalItems, items, properties = {} } = schema;
    const isList = Array.isArray(value);
    for (const name of Object.keys(value)) {
      let member: Schema | undefined;
      if (isList) {
        member = Array.isArray(items) ? (items[Number(name)] ?? additionalItems) : items;
      } else if (Object.hasOwn(properties, name)) {
        member = properties[name];
      } else if (this.#closed.has(schema)) {
        return [name];
      } else {
        member = additionalOf(schema);
      }
      const path = this.#find(member, value[name]);
      if (path !== undefined) {
        return [isList ? Number(name) : name, ...path];
      }
    }
    return undefined;
  }

  #inUnion(
    branches: readonly Schema[] | undefined,
    value: Record<string, unknown>,
  ): Path | undefined {
    let first: Path | undefined;
    for (const branch of branches ?? []) {
      if (mayDescribe(this.#targetOf(branch) ?? branch, value)) {
        const path = this.#find(branch, value);
        if (path === undefined) {
          return undefined;
        }
        first ??= path;
      }
    }
    return first;
  }

  #targetOf({ $ref }: Schema): Schema | undefined {
    return $ref
      ?.split("/")
      .slice(1)
      .map((step) => step.replaceAll("~1", "/").replaceAll("~0", "~"))
      .reduce<unknown>((at, step) => (isObject(at) ? at[step] : undefined), this.#root) as
      | Schema
      | undefined;
  }

  #reachableFrom(roots: readonly Schema[]): Set<Schema> {
    const found = new Set(roots);
    for (const schema of found) {
      const { additionalItems, allOf, anyOf, items, oneOf, properties = {} } = schema;
      const members = [Object.values(properties), additionalOf(schema), items, additionalItems];
      for (const child of [...members, allOf, anyOf, oneOf, this.#targetOf(schema)].flat()) {
        if (child !== undefined) {
          found.add(child);
        }
      }
    }
    return found;
  }
}
