// JSON that survives a round trip. `JSON.parse` rounds 64-bit defaults and bounds, moves keys that
// look like integers, and has no limit on nesting.

import { SchemaError } from "../schema-error.js";
import { finish, type Work } from "../work.js";

export class JsonNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  get value(): number {
    return Number(this.text);
  }
}

export type JsonObject = Map<string, Json>;
export type Json = null | boolean | string | JsonNumber | Json[] | JsonObject;

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const COMMENT = /\/\/[^\n]*|\/\*[\s\S]*?\*\//y;
const literals = [true, false, null] as const;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const SPACE = 0x20;
const VALUES_PER_SLICE = 256;

class JsonReader {
  readonly #text: string;
  readonly #depthMax: number;
  readonly #allowsComments: boolean;
  #at = 0;
  #count = 0;

  constructor(text: string, depthMax: number, allowsComments: boolean) {
    this.#text = text;
    this.#depthMax = depthMax;
    this.#allowsComments = allowsComments;
  }

  *document(): Work<Json> {
    const value = yield* this.#value(1);
    return this.#peek() === undefined ? value : this.#fail("the end of the text");
  }

  *#value(depth: number): Work<Json> {
    if (++this.#count % VALUES_PER_SLICE === 0) {
      yield;
    }
    const first = this.#peek();
    if (first !== "{" && first !== "[") {
      return first === '"' ? this.#string() : this.#scalar();
    }
    if (depth > this.#depthMax) {
      throw new SchemaError(`the JSON text is nested deeper than ${this.#depthMax} levels`);
    }
    this.#at++;
    return yield* first === "{" ? this.#object(depth) : this.#array(depth);
  }

  *#object(depth: number): Work<JsonObject> {
    const object: JsonObject = new Map();
    if (this.#accept("}")) {
      return object;
    }
    do {
      const key = this.#peek() === '"' ? this.#string() : this.#fail("a key in double quotes");
      object.set(key, this.#accept(":") ? yield* this.#value(depth + 1) : this.#fail("a colon"));
    } while (this.#accept(","));
    return this.#accept("}") ? object : this.#fail("a comma or }");
  }

  *#array(depth: number): Work<Json[]> {
    const items: Json[] = [];
    if (this.#accept("]")) {
      return items;
    }
    do {
      items.push(yield* this.#value(depth + 1));
    } while (this.#accept(","));
    return this.#accept("]") ? items : this.#fail("a comma or ]");
  }

  #string(): string {
    const text = this.#text;
    let end = this.#at + 1;
    let isPlain = true;
    for (; end < text.length && text.charCodeAt(end) !== QUOTE; end++) {
      const code = text.charCodeAt(end);
      isPlain &&= code !== BACKSLASH && code >= SPACE;
      end += code === BACKSLASH ? 1 : 0;
    }
    try {
      const value: string =
        isPlain && end < text.length
          ? text.slice(this.#at + 1, end)
          : JSON.parse(text.slice(this.#at, end + 1));
      this.#at = end + 1;
      return value;
    } catch {
      return this.#fail("a closed string with valid escapes");
    }
  }

  #scalar(): Json {
    NUMBER.lastIndex = this.#at;
    const [number] = NUMBER.exec(this.#text) ?? [];
    if (number !== undefined) {
      this.#at += number.length;
      return new JsonNumber(number);
    }
    const literal = literals.find((each) => this.#text.startsWith(String(each), this.#at));
    if (literal === undefined) {
      return this.#fail("a value");
    }
    this.#at += String(literal).length;
    return literal;
  }

  #peek(): string | undefined {
    for (;;) {
      const next = this.#text[this.#at];
      if (next === " " || next === "\n" || next === "\t" || next === "\r") {
        this.#at++;
      } else if (next !== "/" || !this.#skipComment()) {
        return next;
      }
    }
  }

  #skipComment(): boolean {
    COMMENT.lastIndex = this.#at;
    const isThere = this.#allowsComments && COMMENT.test(this.#text);
    this.#at = isThere ? COMMENT.lastIndex : this.#at;
    return isThere;
  }

  #accept(symbol: string): boolean {
    const isThere = this.#peek() === symbol;
    this.#at += isThere ? 1 : 0;
    return isThere;
  }

  #fail(expected: string): never {
    const lines = this.#text.slice(0, this.#at).split("\n");
    const place = `line ${lines.length}, column ${(lines.at(-1)?.length ?? 0) + 1}`;
    throw new SchemaError(`the text is not JSON: expected ${expected} at ${place}`);
  }
}

/** @throws SchemaError */
export const parseJson = (text: string, depthMax: number, allowsComments = false): Work<Json> =>
  new JsonReader(text, depthMax, allowsComments).document();

export const alphabetically = (one: string, other: string): number =>
  one < other ? -1 : Number(one > other);

type KeyOrder = (one: string, other: string) => number;

/** Returns compact JSON. Keys keep their order unless `order` is given. */
export function* writeJson(value: Json, order?: KeyOrder): Work<string> {
  const parts: string[] = [];
  if (value instanceof Map) {
    for (const key of order === undefined ? value.keys() : [...value.keys()].sort(order)) {
      const member = value.get(key) as Json;
      parts.push(
        `${JSON.stringify(key)}:${scalarText(member) ?? (yield* writeJson(member, order))}`,
      );
    }
    yield;
    return `{${parts.join(",")}}`;
  }
  if (Array.isArray(value)) {
    for (const item of value) {
      parts.push(scalarText(item) ?? (yield* writeJson(item, order)));
    }
    yield;
    return `[${parts.join(",")}]`;
  }
  return scalarText(value) as string;
}

function scalarText(value: Json): string | undefined {
  if (value instanceof JsonNumber) {
    return value.text;
  }
  return typeof value === "object" && value !== null ? undefined : JSON.stringify(value);
}

/** Like `writeJson`, for a small part of a schema. */
export const printJson = (value: Json, order?: KeyOrder): string =>
  scalarText(value) ?? finish(writeJson(value, order));
