// Reads the text of a .proto file by the language specification, in linear time.

import { DEPTH_MAX } from "../limits.js";
import { finish, type Work } from "../work.js";
import {
  type Container,
  type Declaration,
  ENUM_NUMBER_MAX,
  type Enum,
  type Extension,
  FIELD_NUMBER_MAX,
  type Field,
  type Import,
  type Message,
  type Method,
  type Option,
  type ProtoFile,
  type Range,
  type Reserving,
  type Service,
} from "./proto-file.js";
import { isString, Tokens } from "./tokens.js";

const labels = ["optional", "required", "repeated"] as const;
const container = (name: string): Container => ({
  name,
  options: [],
  messages: [],
  enums: [],
  extensions: [],
});

class ProtoParser {
  readonly #tokens: Tokens;
  readonly #isLenient: boolean;
  #syntax: ProtoFile["syntax"] = "proto2";

  constructor(text: string, isLenient: boolean) {
    this.#isLenient = isLenient;
    this.#tokens = new Tokens(text);
  }

  *file(): Work<ProtoFile> {
    const tokens = this.#tokens;
    this.#readSyntax();
    const file = { ...container(""), imports: [] as Import[], services: [] as Service[] };
    while (tokens.next !== "") {
      yield;
      if (file.name === "" && tokens.accept("package")) {
        file.name = tokens.typeName();
        tokens.expect(";");
      } else if (tokens.accept("import")) {
        file.imports.push(this.#import());
      } else if (tokens.accept("service")) {
        file.services.push(yield* this.#service());
      } else if (this.#isLenient && (tokens.next === "syntax" || tokens.next === "edition")) {
        this.#readSyntax();
      } else if (!this.#common(file) && !(yield* this.#definition(file, 1))) {
        tokens.unexpected("message, enum, service, extend, import, option or one package");
      }
    }
    return { ...file, syntax: this.#syntax };
  }

  /** Reports what the registry refuses, although a codec can use the rest of the file. */
  #violation(problem: string): void {
    if (!this.#isLenient) {
      this.#tokens.fail(problem);
    }
  }

  #import(): Import {
    const tokens = this.#tokens;
    const modifier = (["public", "weak"] as const).find((word) => tokens.accept(word)) ?? "";
    if (this.#syntax === "editions") {
      tokens.accept("option");
    }
    const path = tokens.string();
    tokens.expect(";");
    return { modifier, path };
  }

  #readSyntax(): void {
    const tokens: Tokens = this.#tokens;
    if (tokens.accept("edition")) {
      this.#violation("editions are not supported: use proto2 or proto3");
      tokens.expect("=");
      tokens.string();
      tokens.expect(";");
      this.#syntax = "editions";
    } else if (tokens.accept("syntax")) {
      tokens.expect("=");
      const syntax = tokens.string();
      if (syntax !== "proto2" && syntax !== "proto3") {
        tokens.fail(`the syntax "${syntax}" is not supported: use proto2 or proto3`);
      }
      this.#syntax = syntax;
      tokens.expect(";");
    }
  }

  /** Reads an empty statement or an option, which every block may hold. */
  #common({ options }: Pick<Declaration, "options">): boolean {
    if (this.#tokens.accept("option")) {
      options.push(this.#option());
      if (!this.#isLenient) {
        this.#tokens.expect(";");
      }
      return true;
    }
    return this.#tokens.accept(";");
  }

  /** Yields before each statement of a block that the caller must read. */
  *#statements(owner: Pick<Declaration, "options">): Generator<void> {
    this.#tokens.expect("{");
    while (!this.#tokens.accept("}")) {
      if (!this.#common(owner)) {
        yield;
      }
    }
  }

  *#block(owner: Pick<Declaration, "options">, statement: () => void): Work {
    for (const _ of this.#statements(owner)) {
      statement();
      yield;
    }
  }

  *#definition(owner: Container, depth: number): Work<boolean> {
    if (this.#syntax === "editions" && /^(export|local)$/.test(this.#tokens.next)) {
      this.#tokens.take();
    }
    if (this.#tokens.accept("message")) {
      owner.messages.push(yield* this.#message(this.#tokens.name(), depth));
    } else if (this.#tokens.accept("enum")) {
      owner.enums.push(yield* this.#enum());
    } else if (this.#tokens.accept("extend")) {
      const extension: Extension = { extendee: this.#tokens.typeName(), fields: [] };
      yield* this.#block({ options: [] }, () => extension.fields.push(this.#field(owner, depth)));
      owner.extensions.push(extension);
    } else {
      return false;
    }
    return true;
  }

  *#message(name: string, depth: number): Work<Message> {
    const tokens = this.#tokens;
    if (depth > DEPTH_MAX) {
      tokens.fail(`messages are nested deeper than ${DEPTH_MAX} levels`);
    }
    const message: Message = {
      ...container(name),
      fields: [],
      oneofs: [],
      extensionRanges: [],
      reservedRanges: [],
      reservedNames: [],
    };
    for (const _ of this.#statements(message)) {
      yield;
      if (tokens.accept("oneof")) {
        const oneof = { name: tokens.name(), options: [] };
        message.oneofs.push(oneof);
        yield* this.#block(oneof, () =>
          message.fields.push(this.#field(message, depth + 1, oneof.name)),
        );
      } else if (tokens.accept("reserved")) {
        this.#reserved(message, 1, FIELD_NUMBER_MAX);
      } else if (tokens.accept("extensions")) {
        this.#list(() => message.extensionRanges.push(this.#range(1, FIELD_NUMBER_MAX)));
        this.#trailingOptions();
      } else if (!(yield* this.#definition(message, depth + 1))) {
        message.fields.push(this.#field(message, depth + 1));
      }
    }
    return message;
  }

  /** @param owner receives the message that a group declares, at this depth */
  #field(owner: Container, depth: number, oneof?: string): Field {
    const tokens = this.#tokens;
    const label = labels.find((word) => tokens.accept(word)) ?? "";
    let type = tokens.typeName();
    let keyType: string | undefined;
    if (type === "map" && tokens.accept("<")) {
      keyType = tokens.name();
      tokens.expect(",");
      type = tokens.typeName();
      tokens.expect(">");
    }
    const name = tokens.name();
    tokens.expect("=");
    const number = tokens.integer(1, FIELD_NUMBER_MAX);
    if (type === "group" && tokens.next === "{") {
      this.#violation("groups are not supported: use a nested message");
      owner.messages.push({ ...finish(this.#message(name, depth)), isGroup: true });
      return { name: name.toLowerCase(), number, label, type: name, oneof, options: [] };
    }
    if (label !== "" && (oneof ?? keyType) !== undefined) {
      tokens.fail(`the field ${name} is a map or in a oneof, and cannot be ${label}`);
    }
    if (label === "required" && this.#syntax === "proto3") {
      tokens.fail(`the field ${name} cannot be required in proto3`);
    }
    return { name, number, label, type, keyType, oneof, options: this.#trailingOptions() };
  }

  *#enum(): Work<Enum> {
    const tokens = this.#tokens;
    const name = tokens.name();
    const found: Enum = { name, options: [], values: [], reservedRanges: [], reservedNames: [] };
    yield* this.#block(found, () => {
      if (tokens.accept("reserved")) {
        this.#reserved(found, -ENUM_NUMBER_MAX - 1, ENUM_NUMBER_MAX);
        return;
      }
      const valueName = tokens.name();
      tokens.expect("=");
      const number = tokens.integer(-ENUM_NUMBER_MAX - 1, ENUM_NUMBER_MAX);
      found.values.push({ name: valueName, number, options: this.#trailingOptions() });
    });
    if (found.values.length === 0) {
      this.#violation(`the enum ${name} has no values`);
    }
    return found;
  }

  *#service(): Work<Service> {
    const service: Service = { name: this.#tokens.name(), options: [], methods: [] };
    yield* this.#block(service, () => service.methods.push(this.#method()));
    return service;
  }

  #method(): Method {
    const tokens = this.#tokens;
    const parameter = (): [isStream: boolean, type: string] => {
      tokens.expect("(");
      const read: [boolean, string] = [tokens.accept("stream"), tokens.typeName()];
      tokens.expect(")");
      return read;
    };
    tokens.expect("rpc");
    const name = tokens.name();
    const [clientStreaming, inputType] = parameter();
    tokens.expect("returns");
    const [serverStreaming, outputType] = parameter();
    const method = { name, options: [], inputType, outputType, clientStreaming, serverStreaming };
    if (!tokens.accept(";")) {
      for (const _ of this.#statements(method)) {
        tokens.unexpected("an option");
      }
    }
    return method;
  }

  #reserved(owner: Reserving, least: number, most: number): void {
    const tokens = this.#tokens;
    this.#list(() => {
      if (isString(tokens.next)) {
        owner.reservedNames.push(tokens.string());
      } else if (this.#syntax === "editions" && /^[A-Za-z_]/.test(tokens.next)) {
        owner.reservedNames.push(tokens.name());
      } else {
        owner.reservedRanges.push(this.#range(least, most));
      }
    });
    tokens.expect(";");
  }

  #range(least: number, most: number): Range {
    const tokens = this.#tokens;
    const first = tokens.integer(least, most);
    if (!tokens.accept("to")) {
      return [first, first];
    }
    return [first, tokens.accept("max") ? most : tokens.integer(first, most)];
  }

  #list(item: () => void): void {
    do {
      item();
    } while (this.#tokens.accept(","));
  }

  /** Reads the options in brackets, if any, and the end of the statement. */
  #trailingOptions(): Option[] {
    const options: Option[] = [];
    if (this.#isLenient && this.#tokens.next === "{") {
      // protobuf.js also takes the options in a block.
      finish(this.#block({ options }, () => this.#tokens.unexpected("an option")));
      return options;
    }
    if (this.#tokens.accept("[")) {
      this.#list(() => options.push(this.#option()));
      this.#tokens.expect("]");
    }
    this.#tokens.expect(";");
    return options;
  }

  #option(): Option {
    const tokens = this.#tokens;
    let name = "";
    do {
      if (tokens.accept("(")) {
        name += `(${tokens.typeName()})`;
        tokens.expect(")");
      } else {
        // A dot may stand before a part in parentheses, as in `features.(pb.java).name`.
        name += /^[A-Za-z_.][\w.]*$/.test(tokens.next)
          ? tokens.take()
          : tokens.unexpected("a name");
      }
    } while (name.endsWith(".") || tokens.next.startsWith("."));
    tokens.expect("=");
    return { name, value: tokens.next === "{" ? this.#aggregate() : this.#constant() };
  }

  #constant(): string {
    const tokens = this.#tokens;
    const parts = [];
    while (isString(tokens.next)) {
      parts.push(tokens.take());
    }
    if (parts.length > 0) {
      return parts.join(" ");
    }
    const sign = ["-", "+"].find((each) => tokens.accept(each)) ?? "";
    return sign + (/^[\w.]/.test(tokens.next) ? tokens.take() : tokens.unexpected("a value"));
  }

  /** Reads a value in braces, whose content only the option's own definition can interpret. */
  #aggregate(): string {
    const tokens = this.#tokens;
    const parts = [];
    let depth = 0;
    do {
      const token = tokens.take() || tokens.unexpected('"}"');
      depth += Number(token === "{") - Number(token === "}");
      if (depth > DEPTH_MAX) {
        tokens.fail(`an option is nested deeper than ${DEPTH_MAX} levels`);
      }
      const isJoined = token === "-" || tokens.next === ":" || tokens.next === "," || depth === 0;
      parts.push(isJoined ? token : `${token} `);
    } while (depth > 0);
    return parts.join("");
  }
}

/**
 * @param isLenient also accepts editions, groups, and the dialect of protobuf.js
 * @throws SchemaError
 */
export const parseProto = (text: string, isLenient = false): Work<ProtoFile> =>
  new ProtoParser(text, isLenient).file();
