// The JSON types that a JSON Schema allows, as far as the conversion of CSV fields needs them.
// The validator has the last word, so this may allow too much.

import {
  referencesInOrder,
  type SchemaSource,
  type ValueKind,
  type ValueShape,
} from "@millrace/client-schemas";
import { compilePattern } from "@millrace/schema-registry";

type Keywords = Readonly<Record<string, unknown>>;

/** A subschema, and the document in which its `$ref` resolves. */
interface Subschema {
  readonly schema: unknown;
  readonly document: unknown;
}

/** A value satisfies all or any of the parts. */
type Tree = Subschema | { readonly all: readonly Tree[] } | { readonly any: readonly Tree[] };

const ALL_KINDS = [
  "null",
  "boolean",
  "integer",
  "number",
  "symbol",
  "string",
  "array",
  "object",
] as const;
const narrower: Readonly<Record<string, ValueKind>> = { number: "integer", string: "symbol" };

const keywordsOf = (schema: unknown): Keywords => Object(schema);
const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
const own = (holder: unknown, key: string | number): unknown =>
  Object.hasOwn(Object(holder), key) ? keywordsOf(holder)[key] : undefined;

function kindOfValue(value: unknown): string {
  if (typeof value === "string") {
    return value === "" ? "string" : "symbol";
  }
  if (typeof value === "object") {
    return value === null ? "null" : Array.isArray(value) ? "array" : "object";
  }
  return Number.isInteger(value) ? "integer" : typeof value;
}

function allows(tree: Tree, kind: ValueKind): boolean {
  if (!("schema" in tree)) {
    const holds = (part: Tree): boolean => allows(part, kind);
    return "all" in tree ? tree.all.every(holds) : tree.any.some(holds);
  }
  const { const: constant, enum: listed, nullable, type } = keywordsOf(tree.schema);
  const covers = (name: unknown): boolean => name === kind || narrower[String(name)] === kind;
  const values = constant === undefined ? listed : [constant];
  return (
    tree.schema !== false &&
    (type === undefined || [type, nullable === true && "null"].flat().some(covers)) &&
    (values === undefined || listOf(values).map(kindOfValue).some(covers))
  );
}

const namesIn = (tree: Tree): string[] =>
  "schema" in tree
    ? Object.keys(keywordsOf(keywordsOf(tree.schema)["properties"]))
    : ("all" in tree ? tree.all : tree.any).flatMap(namesIn);

function memberOf(schema: unknown, key: string | number): unknown {
  const {
    additionalItems,
    additionalProperties,
    items,
    patternProperties,
    prefixItems,
    properties,
  } = keywordsOf(schema);
  if (typeof key === "number") {
    return Array.isArray(items)
      ? (items[key] ?? additionalItems)
      : (own(prefixItems, key) ?? items);
  }
  const [, byPattern] =
    Object.entries(keywordsOf(patternProperties)).find(([pattern]) =>
      compilePattern(pattern).test(key),
    ) ?? [];
  return own(properties, key) ?? byPattern ?? additionalProperties;
}

class JsonShapes {
  /** By the name of the reference, and by `$id`. */
  readonly #documents = new Map<unknown, unknown>();

  constructor(source: SchemaSource) {
    for (const { name, schema } of referencesInOrder(source)) {
      const document: unknown = JSON.parse(schema);
      this.#documents.set(name, document).set(keywordsOf(document)["$id"], document);
    }
  }

  /** Resolves `$ref` and the combinations. `outer` holds the schemas on the way, to end a cycle. */
  expand(place: Subschema, outer: readonly unknown[] = []): Tree {
    const { document, schema } = place;
    const { $ref, allOf, anyOf, oneOf } = outer.includes(schema)
      ? keywordsOf({})
      : keywordsOf(schema);
    const inner = (each: Subschema): Tree => this.expand(each, [...outer, schema]);
    const branches = (list: unknown): Tree[] =>
      listOf(list).map((each) => inner({ schema: each, document }));
    return {
      all: [
        place,
        ...(typeof $ref === "string" ? [inner(this.#target($ref, document))] : []),
        ...branches(allOf),
        ...[anyOf, oneOf].filter(Array.isArray).map((list) => ({ any: branches(list) })),
      ],
    };
  }

  shapeOf(tree: Tree): ValueShape {
    return {
      forms: ALL_KINDS.filter((kind) => allows(tree, kind)).map((kind) => ({ kind })),
      names: [...new Set(namesIn(tree))],
      member: (key) => {
        const member = this.#member(tree, key);
        return member && this.shapeOf(member);
      },
    };
  }

  /** Leaves out the parts that do not describe the member. */
  #member(tree: Tree, key: string | number): Tree | undefined {
    if ("schema" in tree) {
      const schema = memberOf(tree.schema, key);
      return typeof schema === "object"
        ? this.expand({ schema, document: tree.document })
        : undefined;
    }
    const parts = ("all" in tree ? tree.all : tree.any).flatMap(
      (part) => this.#member(part, key) ?? [],
    );
    if (parts.length === 0) {
      return undefined;
    }
    return "all" in tree ? { all: parts } : { any: parts };
  }

  #target(reference: string, current: unknown): Subschema {
    const [address = "", pointer = ""] = reference.split("#");
    const document = address === "" ? current : this.#documents.get(address);
    const steps = decodeURIComponent(pointer).split("/");
    const schema = steps
      .slice(1)
      .reduce(
        (holder, step) => own(holder, step.replaceAll("~1", "/").replaceAll("~0", "~")),
        document,
      );
    // An anchor is not followed, and so allows every type.
    return { schema: steps[0] === "" ? schema : undefined, document };
  }
}

export function jsonShape(source: SchemaSource): ValueShape {
  const shapes = new JsonShapes(source);
  const document: unknown = JSON.parse(source.schema);
  return shapes.shapeOf(shapes.expand({ schema: document, document }));
}
