// Resolves the type names of a file by Protobuf's scoping rules, and checks its declarations.

import { DEPTH_MAX, NAME_LENGTH_MAX } from "../../limits.js";
import { invalidSchema } from "../../registry-error.js";
import { builtInFiles, isBuiltInEnum } from "./built-in-files.js";
import {
  type Container,
  type Field,
  type Message,
  type ProtoFile,
  type Range,
  scalarTypes,
} from "./proto-file.js";

export interface Definition {
  readonly kind: "message" | "enum";
  readonly fullName: string;
  /** The fields of a message, by number. A built-in message lists none. */
  readonly fields: Map<number, LinkedField>;
  /** The numbers of a proto2 enum, which is closed: a reader drops every other value. */
  readonly closedValues?: ReadonlySet<number> | undefined;
}

export interface LinkedField extends Field {
  /** Undefined for a scalar type. */
  readonly target: Definition | undefined;
}

export interface LinkedFile {
  /** The file with full type names, each with a leading dot. */
  readonly qualified: ProtoFile;
  /** The file's own types, by full name. */
  readonly own: ReadonlyMap<string, Definition>;
  /** The types that an importer sees: its own, and those of its public imports. */
  readonly exported: ReadonlySet<Definition>;
  /** The types that the file itself sees, by full name. */
  readonly visible: ReadonlyMap<string, Definition>;
}

class Scope {
  readonly parent: Scope | undefined;
  readonly fullName: string;
  readonly children = new Map<string, Scope>();
  definition: Definition | undefined;

  constructor(parent?: Scope, name = "") {
    this.parent = parent;
    this.fullName = parent?.fullName ? `${parent.fullName}.${name}` : name;
    if (this.fullName.length > NAME_LENGTH_MAX) {
      throw invalidSchema(
        `a full name has at most ${NAME_LENGTH_MAX} characters: ${this.fullName}`,
      );
    }
  }

  /** Returns the scope with this dotted name, and creates it if needed. */
  enter(dotted: string): Scope {
    return dotted
      .split(".")
      .filter(Boolean)
      .reduce<Scope>((outer, name) => {
        const inner = outer.children.get(name) ?? new Scope(outer, name);
        outer.children.set(name, inner);
        return inner;
      }, this);
  }

  /** The innermost scope that knows the first part of the name decides. */
  find(parts: readonly string[]): Definition | undefined {
    if (!this.children.has(parts[0] ?? "") && this.parent !== undefined) {
      return this.parent.find(parts);
    }
    return parts
      .filter(Boolean)
      .reduce<Scope | undefined>((scope, name) => scope?.children.get(name), this)?.definition;
  }
}

function builtIn(path: string): Definition[] {
  const names = builtInFiles.get(path);
  if (names === undefined) {
    throw invalidSchema(`the import "${path}" is unknown: register that file and add a reference`);
  }
  return names.map((fullName) => ({
    kind: isBuiltInEnum(fullName) ? "enum" : "message",
    fullName,
    fields: new Map(),
  }));
}

/** Returns the first number that lies in one of the ranges. */
function firstWithin(numbers: number[], ranges: readonly Range[]): number | undefined {
  const sorted = ranges.toSorted(([one], [other]) => one - other);
  let at = 0;
  return numbers
    .sort((one, other) => one - other)
    .find((number) => {
      while ((sorted[at]?.[1] ?? Infinity) < number) {
        at++;
      }
      return (sorted[at]?.[0] ?? Infinity) <= number;
    });
}

class Linker {
  readonly #root = new Scope();
  readonly #own = new Map<string, Definition>();
  readonly #visible = new Map<string, Definition>();

  link(file: ProtoFile, references: ReadonlyMap<string, LinkedFile>): LinkedFile {
    if (file.name.split(".").length > DEPTH_MAX) {
      throw invalidSchema(`the package is nested deeper than ${DEPTH_MAX} levels`);
    }
    const exported = new Set<Definition>();
    const imported = new Set<string>();
    for (const { modifier, path } of file.imports) {
      if (imported.has(path)) {
        throw invalidSchema(`the file "${path}" is imported twice`);
      }
      imported.add(path);
      for (const definition of references.get(path)?.exported ?? builtIn(path)) {
        this.#root.enter(definition.fullName).definition = definition;
        this.#visible.set(definition.fullName, definition);
        if (modifier === "public") {
          exported.add(definition);
        }
      }
    }
    const scope = this.#root.enter(file.name);
    this.#declare(file, scope, file.syntax);
    const services = file.services.map((service) => ({
      ...service,
      methods: service.methods.map((method) => ({
        ...method,
        inputType: this.#fullName(method.inputType, scope, method.name),
        outputType: this.#fullName(method.outputType, scope, method.name),
      })),
    }));
    return {
      qualified: { ...this.#qualify(file, scope), services },
      own: this.#own,
      exported: new Set([...exported, ...this.#own.values()]),
      visible: this.#visible,
    };
  }

  #declare({ enums, messages }: Container, outer: Scope, syntax: ProtoFile["syntax"]): void {
    for (const { name, values } of enums) {
      const closed = syntax === "proto2" ? new Set(values.map(({ number }) => number)) : undefined;
      this.#define(outer.enter(name), "enum", closed);
    }
    for (const message of messages) {
      const scope = outer.enter(message.name);
      this.#define(scope, "message");
      this.#declare(message, scope, syntax);
    }
  }

  #define(scope: Scope, kind: Definition["kind"], closedValues?: ReadonlySet<number>): void {
    const { fullName } = scope;
    if (this.#own.has(fullName)) {
      throw invalidSchema(`the type ${fullName} is defined twice`);
    }
    scope.definition = { kind, fullName, fields: new Map(), closedValues };
    this.#own.set(fullName, scope.definition);
    this.#visible.set(fullName, scope.definition);
  }

  #qualify<T extends Container>(container: T, scope: Scope): T {
    return {
      ...container,
      messages: container.messages.map((each) => this.#message(each, scope.enter(each.name))),
      extensions: container.extensions.map(({ extendee, fields }) => ({
        extendee: this.#fullName(extendee, scope, "extend"),
        fields: fields.map((field) => this.#field(field, scope)),
      })),
    };
  }

  #message(message: Message, scope: Scope): Message {
    const { fields, fullName } = scope.definition as Definition;
    const names = new Set([...message.reservedNames, ...message.oneofs.map(({ name }) => name)]);
    for (const field of message.fields) {
      if (names.has(field.name) || fields.has(field.number)) {
        const problem = `its name or its number ${field.number} is reserved or used twice`;
        throw invalidSchema(`${fullName}.${field.name}: ${problem}`);
      }
      names.add(field.name);
      fields.set(field.number, this.#field(field, scope));
    }
    const reserved = firstWithin([...fields.keys()], message.reservedRanges);
    if (reserved !== undefined) {
      const name = fields.get(reserved)?.name;
      throw invalidSchema(`${fullName}.${name}: the number ${reserved} is reserved`);
    }
    return { ...this.#qualify(message, scope), fields: [...fields.values()] };
  }

  #field(field: Field, scope: Scope): LinkedField {
    const { keyType, label, name, number, oneof, options, type } = field;
    if (
      keyType !== undefined &&
      (!scalarTypes.has(keyType) || /double|float|bytes/.test(keyType))
    ) {
      throw invalidSchema(`${scope.fullName}.${name}: ${keyType} cannot be the key of a map`);
    }
    const target = scalarTypes.has(type) ? undefined : this.#find(type, scope, name);
    const fullName = target === undefined ? type : `.${target.fullName}`;
    return { keyType, label, name, number, oneof, options, type: fullName, target };
  }

  #fullName(type: string, scope: Scope, user: string): string {
    return `.${this.#find(type, scope, user).fullName}`;
  }

  #find(type: string, scope: Scope, user: string): Definition {
    const definition = scope.find(type.split("."));
    if (definition === undefined) {
      const problem = `the type ${type} is unknown: define it, or import its file`;
      throw invalidSchema(`${scope.fullName}.${user}: ${problem}`);
    }
    return definition;
  }
}

/** @throws RegistryError `invalidSchema` */
export const linkProto = (
  file: ProtoFile,
  references: ReadonlyMap<string, LinkedFile>,
): LinkedFile => new Linker().link(file, references);
