// The tokens of a .proto file.

import { SchemaError } from "../schema-error.js";

const SKIPPED = /\s+|\/\/[^\n]*|\/\*[\s\S]*?\*\//y;
const TOKEN =
  /\.?\d(?:[eE][+-]|[\w.])*|[\w.]+|"[^"\\\n]*(?:\\.[^"\\\n]*)*"|'[^'\\\n]*(?:\\.[^'\\\n]*)*'|[=;,:{}[\]()<>+-]|\/(?!\*)/y;
const NAME = /^[A-Za-z_]\w*$/;
const TYPE_NAME = /^\.?[A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*$/;

export const isString = (token: string): boolean => token.startsWith('"') || token.startsWith("'");

export class Tokens {
  /** The next token; empty at the end of the text. */
  next = "";
  readonly #text: string;
  #start = 0;

  constructor(text: string) {
    this.#text = text;
    this.take();
  }

  take(): string {
    const taken = this.next;
    this.#start += taken.length;
    for (SKIPPED.lastIndex = this.#start; SKIPPED.test(this.#text);) {
      this.#start = SKIPPED.lastIndex;
    }
    TOKEN.lastIndex = this.#start;
    this.next = TOKEN.exec(this.#text)?.[0] ?? "";
    if (this.next === "" && this.#start < this.#text.length) {
      const rest = JSON.stringify(this.#text.slice(this.#start, this.#start + 20));
      this.fail(`${rest} is an unexpected character, or an unclosed string or comment`);
    }
    return taken;
  }

  accept(token: string): boolean {
    return this.next === token && this.take() === token;
  }

  expect(token: string): void {
    if (!this.accept(token)) {
      this.unexpected(`"${token}"`);
    }
  }

  name(): string {
    return NAME.test(this.next) ? this.take() : this.unexpected("a name");
  }

  typeName(): string {
    let name = "";
    // White space may surround the dots.
    do {
      name += /^[\w.]+$/.test(this.next) ? this.take() : this.unexpected("a type name");
    } while (name.endsWith(".") || this.next.startsWith("."));
    return TYPE_NAME.test(name) ? name : this.fail(`expected a type name, but found ${name}`);
  }

  /** Returns the content of adjacent strings, with its escapes. */
  string(): string {
    let content = "";
    do {
      content += isString(this.next) ? this.take().slice(1, -1) : this.unexpected("a string");
    } while (isString(this.next));
    return content;
  }

  integer(least: number, most: number): number {
    const sign = this.accept("-") ? -1 : 1;
    const isInteger = /^(?:0[xX][\da-fA-F]+|0[0-7]*|[1-9]\d*)$/.test(this.next);
    const value = sign * Number(this.next.replace(/^0(?=\d)/, "0o"));
    if (!isInteger || value < least || value > most) {
      this.unexpected(`a number from ${least} to ${most}`);
    }
    this.take();
    return value;
  }

  unexpected(expected: string): never {
    return this.fail(`expected ${expected}, but found ${this.next || "the end of the text"}`);
  }

  fail(problem: string): never {
    const line = this.#text.slice(0, this.#start).split("\n").length;
    throw new SchemaError(`line ${line}: ${problem}`);
  }
}
