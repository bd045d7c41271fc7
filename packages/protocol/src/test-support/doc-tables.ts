// The tables of `docs/internals/protocol.md`: of fields, one row each, nested ones with their path; and of
// errors, which clients in other languages read as JSON.

import { wireErrors } from "../errors.js";
import { type Schema, type SchemaNode, usualLengths } from "../schema.js";
import { isSchema, kebab, type MessageModule } from "./cddl-printer.js";

export class DocTables {
  /** Export names of schemas, for their comments and the names of simple types. */
  readonly #names = new Map<SchemaNode, string>();
  readonly #comments = new Map<string, readonly string[]>();

  constructor(modules: readonly MessageModule[]) {
    for (const { exports, comments } of modules) {
      for (const [name, schema] of Object.entries(exports)) {
        if (isSchema(schema)) {
          this.#names.set(schema.node, name);
        }
      }
      for (const [key, lines] of comments) {
        this.#comments.set(key, lines);
      }
    }
  }

  /** Request or response as a Markdown table. */
  table(schema: Schema<unknown>): string {
    const rows = this.#rows(schema.node, this.#names.get(schema.node) ?? "", "");
    return rows.length === 0
      ? "No fields."
      : ["| field | type | meaning |", "| --- | --- | --- |", ...rows].join("\n");
  }

  #rows(node: SchemaNode, key: string, prefix: string): string[] {
    if (node.kind !== "map" && node.kind !== "tuple") {
      return [];
    }
    return node.fields.flatMap(([name, schema]) => {
      const fieldKey = `${key}/${name}`;
      const comment = this.#comments.get(fieldKey) ?? this.#ofType(schema.node);
      const absent = schema.isOptional ? [`May be absent: reads as ${spoken(schema.absent)}.`] : [];
      const meaning = [...comment, ...absent].join(" ").replaceAll("|", "\\|");
      const { element, suffix } = innermost(schema.node);
      const path = `${prefix}${name}${suffix}`;
      const nestedKey = this.#names.get(element) ?? fieldKey;
      return [
        `| \`${path}\` | ${this.#type(schema.node)} | ${meaning} |`,
        ...this.#rows(element, nestedKey, `${path}.`),
      ];
    });
  }

  /** What is said once for all fields of an error's type. */
  #ofType(node: SchemaNode): readonly string[] {
    const name = this.#names.get(node);
    return name?.startsWith("error") ? (this.#comments.get(name) ?? []) : [];
  }

  #type(node: SchemaNode): string {
    switch (node.kind) {
      case "integer": {
        const name = this.#names.get(node);
        return name === undefined
          ? `${node.min} to ${node.max}`
          : kebab(name).replace("-", " ").replace("error number", "error code");
      }
      case "nullable":
        return `${this.#type(node.inner.node)} or null`;
      case "array":
        return `list${boundOf(node)} of ${this.#type(node.element.node)}`;
      case "text":
      case "bytes":
        return `${node.kind}${boundOf(node)}`;
      case "oneOf":
        return node.values.map((value) => `"${value}"`).join(", ");
      case "textMap":
        return "map of text to text";
      case "tuple":
        return "array";
      case "uuid":
        return "UUID";
      default:
        return node.kind;
    }
  }
}

/** In brackets, if it is not the usual one. */
function boundOf({ kind, maxLength }: Extract<SchemaNode, { maxLength: number }>): string {
  return maxLength === usualLengths[kind] ? "" : ` (${maxLength.toLocaleString("en-US")})`;
}

/** What a list or nullable holds in the end. */
function innermost(node: SchemaNode): { readonly element: SchemaNode; readonly suffix: string } {
  if (node.kind === "array") {
    const { element, suffix } = innermost(node.element.node);
    return { element, suffix: `[]${suffix}` };
  }
  return node.kind === "nullable" ? innermost(node.inner.node) : { element: node, suffix: "" };
}

function spoken(absent: unknown): string {
  return Array.isArray(absent) ? "empty" : `\`${JSON.stringify(absent)}\``;
}

const errors = Object.entries(wireErrors)
  .map(([name, { code, retriable, refreshMetadata, summary }]) => {
    const otherwise = retriable ? "retry" : "never";
    return { code, name, action: refreshMetadata ? "refresh" : otherwise, summary };
  })
  .sort((one, other) => one.code - other.code);

export function errorTable(): string {
  const rows = errors
    .filter(({ name }) => name !== "NONE")
    .map(({ code, name, action, summary }) => `| ${code} | \`${name}\` | ${action} | ${summary} |`);
  return ["| code | name | do | meaning |", "| --- | --- | --- | --- |", ...rows].join("\n");
}

/** `vectors/errors.json`. */
export function errorVectors(): string {
  return `[\n${errors.map((error) => `  ${JSON.stringify(error)}`).join(",\n")}\n]\n`;
}
