// Finds fields among the tokens of a JSON text, where numbers still have all their digits.

import type { Token } from "./json-text.js";

export interface FieldValue {
  /** A string without its quotes and escapes; any other value as it was written. */
  readonly text: string;
  /** `other` is null, a boolean, an array or an object. */
  readonly type: "number" | "string" | "other";
}

interface Container {
  /** The container's own path with a final dot; empty at the top. */
  readonly prefix: string;
  /** The index of the present item in an array; undefined in an object. */
  index: number | undefined;
}

export const stringOf = ({ text }: Token): string =>
  text.includes("\\") ? (JSON.parse(text) as string) : text.slice(1, -1);

const depthChange = ({ kind, text }: Token): number =>
  kind !== "mark" ? 0 : "{[".includes(text) ? 1 : "}]".includes(text) ? -1 : 0;

/**
 * Returns every value whose names and indexes, joined by dots, equal `path`. So `a.b` finds both
 * `{"a":{"b":1}}` and `{"a.b":1}`, and a name that occurs twice gives two values.
 */
export function fieldsAt(tokens: readonly Token[], path: string): FieldValue[] {
  const values: FieldValue[] = [];
  const containers: Container[] = [];
  let name = "";
  for (const [at, token] of tokens.entries()) {
    const change = depthChange(token);
    if (token.kind === "key") {
      name = stringOf(token).normalize();
    } else if (change < 0) {
      containers.pop();
    } else if (token.kind !== "mark" || change > 0) {
      const here = nextPath(containers.at(-1), name);
      if (here === path) {
        values.push(valueAt(tokens, at));
      }
      if (change > 0) {
        containers.push(containerAt(here, token));
      }
    }
  }
  return values;
}

const containerAt = (path: string | undefined, opening: Token): Container => ({
  prefix: path === undefined ? "" : `${path}.`,
  index: opening.text === "[" ? 0 : undefined,
});

/** Returns the path of the container's next value, and advances the index of an array. */
function nextPath(container: Container | undefined, name: string): string | undefined {
  if (container?.index === undefined) {
    return container && container.prefix + name;
  }
  container.index += 1;
  return `${container.prefix}${container.index - 1}`;
}

function valueAt(tokens: readonly Token[], start: number): FieldValue {
  const first = tokens[start] as Token;
  if (first.kind === "string") {
    return { text: stringOf(first), type: "string" };
  }
  let text = first.text;
  for (let at = start + 1, depth = depthChange(first); depth > 0; at++) {
    const token = tokens[at] as Token;
    text += token.text;
    depth += depthChange(token);
  }
  return { text, type: first.kind === "number" ? "number" : "other" };
}
