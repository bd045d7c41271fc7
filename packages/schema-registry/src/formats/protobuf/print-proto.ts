// Writes a syntax tree as the text of a .proto file.

import {
  alphabetically,
  type Container,
  type Enum,
  type Field,
  type Message,
  type Method,
  type Option,
  type ProtoFile,
  type Range,
  type Reserving,
} from "@millrace/schema-formats";

const quoted = (text: string): string => (/(?<!\\)"/.test(text) ? `'${text}'` : `"${text}"`);
const rangeText = ([first, last]: Range): string =>
  first === last ? `${first}` : `${first} to ${last}`;
const byName = (one: Option, other: Option): number => alphabetically(one.name, other.name);

class ProtoPrinter {
  readonly #lines: string[] = [];
  readonly #isSorting: boolean;
  #indent = "";

  constructor(isSorting: boolean) {
    this.#isSorting = isSorting;
  }

  file(file: ProtoFile): string {
    this.#line(`syntax = "${file.syntax}";`);
    if (file.name !== "") {
      this.#line(`package ${file.name};`);
    }
    if (file.imports.length + file.options.length > 0) {
      this.#line("");
    }
    const imports = this.#sorted(file.imports, (a, b) => alphabetically(a.path, b.path));
    for (const { modifier, path } of imports) {
      this.#line(`import ${modifier && `${modifier} `}${quoted(path)};`);
    }
    this.#options(file.options);
    this.#definitions(file);
    for (const { methods, name, options } of file.services) {
      this.#block(`service ${name}`, options, () => {
        for (const method of methods) {
          this.#method(method);
        }
      });
    }
    return `${this.#lines.join("\n")}\n`;
  }

  /** Messages are never sorted, because records refer to them by position. */
  #definitions({ enums, extensions, messages }: Container): void {
    for (const message of messages) {
      this.#block(`message ${message.name}`, message.options, () => this.#message(message));
    }
    for (const each of enums) {
      this.#block(`enum ${each.name}`, each.options, () => this.#enum(each));
    }
    for (const { extendee, fields } of extensions) {
      this.#block(`extend ${extendee}`, [], () => this.#fields(fields));
    }
  }

  #message(message: Message): void {
    this.#reserved(message);
    const oneofOptions = new Map(message.oneofs.map(({ name, options }) => [name, options]));
    // A oneof stands where its first field does.
    const groups = new Map<string, Field[]>();
    for (const field of this.#sorted(message.fields, (a, b) => a.number - b.number)) {
      const key = field.oneof ?? field.name;
      const group = groups.getOrInsert(key, []);
      group.push(field);
    }
    for (const [name, fields] of groups) {
      const options = oneofOptions.get(name);
      if (options === undefined) {
        this.#fields(fields);
      } else {
        this.#block(`oneof ${name}`, options, () => this.#fields(fields));
      }
    }
    for (const range of message.extensionRanges) {
      this.#line(`extensions ${rangeText(range)};`);
    }
    this.#definitions(message);
  }

  #fields(fields: readonly Field[]): void {
    for (const { keyType, label, name, number, options, type } of fields) {
      const full = keyType === undefined ? type : `map<${keyType}, ${type}>`;
      this.#line(`${label && `${label} `}${full} ${name} = ${number}${this.#inline(options)};`);
    }
  }

  /** Values are never sorted, because the first one is the default. */
  #enum(declaration: Enum): void {
    this.#reserved(declaration);
    for (const { name, number, options } of declaration.values) {
      this.#line(`${name} = ${number}${this.#inline(options)};`);
    }
  }

  #method(method: Method): void {
    const input = `${method.clientStreaming ? "stream " : ""}${method.inputType}`;
    const output = `${method.serverStreaming ? "stream " : ""}${method.outputType}`;
    const head = `rpc ${method.name} (${input}) returns (${output})`;
    if (method.options.length === 0) {
      this.#line(`${head};`);
    } else {
      this.#block(head, method.options);
    }
  }

  #reserved({ reservedNames, reservedRanges }: Reserving): void {
    const ranges = this.#sorted(reservedRanges, ([one], [other]) => one - other).map(rangeText);
    for (const items of [ranges, this.#sorted(reservedNames, alphabetically).map(quoted)]) {
      if (items.length > 0) {
        this.#line(`reserved ${items.join(", ")};`);
      }
    }
  }

  #options(options: readonly Option[]): void {
    for (const { name, value } of this.#sorted(options, byName)) {
      this.#line(`option ${name} = ${value};`);
    }
  }

  #inline(options: readonly Option[]): string {
    const texts = this.#sorted(options, byName).map(({ name, value }) => `${name} = ${value}`);
    return texts.length === 0 ? "" : ` [${texts.join(", ")}]`;
  }

  #block(head: string, options: readonly Option[], body?: () => void): void {
    const outer = this.#indent;
    if (outer === "") {
      this.#line("");
    }
    this.#line(`${head} {`);
    this.#indent = `${outer}  `;
    this.#options(options);
    body?.();
    this.#indent = outer;
    this.#line("}");
  }

  #line(text: string): void {
    this.#lines.push(this.#indent + text);
  }

  #sorted<T>(items: readonly T[], order: (one: T, other: T) => number): readonly T[] {
    return this.#isSorting ? items.toSorted(order) : items;
  }
}

/** With `isSorting`, everything whose order has no meaning is sorted. */
export const printProto = (file: ProtoFile, isSorting = false): string =>
  new ProtoPrinter(isSorting).file(file);
