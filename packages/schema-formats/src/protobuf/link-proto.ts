// Resolves the type names of a file by Protobuf's scoping rules, and checks its declarations.

import { DEPTH_MAX, NAME_LENGTH_MAX } from "../limits.js";
import { SchemaError } from "../schema-error.js";
import { finish } from "../work.js";
import { builtInFiles } from "./built-in-files.js";
import type { Definition, LinkedExtension, LinkedField, LinkedFile } from "./linked-file.js";
import { parseProto } from "./parse-proto.js";
import {
  type Container,
  type Extension,
  type Field,
  isMapEntry,
  type Message,
  type ProtoFile,
  type Range,
  scalarTypes,
} from "./proto-file.js";

class Scope {
  readonly parent: Scope | undefined;
  readonly fullName: string;
  readonly children = new Map<string, Scope>();
  definition: Definition | undefined;

  constructor(parent?: Scope, name = "") {
    this.parent = parent;
    this.fullName = parent?.fullName ? `${parent.fullName}.${name}` : name;
    if (this.fullName.length > NAME_LENGTH_MAX) {
      throw new SchemaError(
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

const linkedBuiltIns = new Map<string, LinkedFile>();

function builtIn(path: string): LinkedFile | undefined {
  const text = builtInFiles().get(path);
  if (text !== undefined && !linkedBuiltIns.has(path)) {
    linkedBuiltIns.set(path, linkProto(finish(parseProto(text)), new Map()));
  }
  return linkedBuiltIns.get(path);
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
  readonly #extensions: LinkedExtension[] = [];
  readonly #file: ProtoFile;
  readonly #isLenient: boolean;

  constructor(file: ProtoFile, isLenient: boolean) {
    this.#file = file;
    this.#isLenient = isLenient;
  }

  link(references: ReadonlyMap<string, LinkedFile>): LinkedFile {
    const file = this.#file;
    if (file.name.split(".").length > DEPTH_MAX) {
      throw new SchemaError(`the package is nested deeper than ${DEPTH_MAX} levels`);
    }
    const exported = new Set<Definition>();
    const imported = new Map<string, LinkedFile>();
    for (const { modifier, path } of file.imports) {
      if (imported.has(path)) {
        this.#violation(`the file "${path}" is imported twice`);
      }
      const other = references.get(path) ?? builtIn(path);
      if (other === undefined) {
        this.#violation(`the import "${path}" is unknown: register that file and add a reference`);
        continue;
      }
      imported.set(path, other);
      for (const definition of other.exported) {
        this.#root.enter(definition.fullName).definition = definition;
        this.#visible.set(definition.fullName, definition);
        if (modifier === "public") {
          exported.add(definition);
        }
      }
    }
    const scope = this.#root.enter(file.name);
    this.#declare(file, scope);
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
      imported,
      extensions: this.#extensions,
    };
  }

  #violation(problem: string): void {
    if (!this.#isLenient) {
      throw new SchemaError(problem);
    }
  }

  #declare({ enums, messages }: Container, outer: Scope): void {
    const isClosed = this.#file.syntax === "proto2";
    for (const declaration of enums) {
      const numbers = declaration.values.map(({ number }) => number);
      this.#define(outer.enter(declaration.name), {
        kind: "enum",
        declaration,
        isMapEntry: false,
        closedValues: isClosed ? new Set(numbers) : undefined,
      });
    }
    for (const declaration of messages) {
      const scope = outer.enter(declaration.name);
      this.#define(scope, { kind: "message", declaration, isMapEntry: isMapEntry(declaration) });
      this.#declare(declaration, scope);
    }
  }

  #define(scope: Scope, declared: Omit<Definition, "fullName" | "file" | "fields">): void {
    const { fullName } = scope;
    if (this.#own.has(fullName)) {
      throw new SchemaError(`the type ${fullName} is defined twice`);
    }
    scope.definition = { ...declared, fullName, file: this.#file, fields: new Map() };
    this.#own.set(fullName, scope.definition);
    this.#visible.set(fullName, scope.definition);
  }

  #qualify<T extends Container>(container: T, scope: Scope): T {
    return {
      ...container,
      messages: container.messages.map((each) => this.#message(each, scope.enter(each.name))),
      extensions: container.extensions.map((each) => this.#extension(each, scope)),
    };
  }

  #extension(extension: Extension, scope: Scope): Extension {
    const extendee = this.#fullName(extension.extendee, scope, "extend");
    const fields = extension.fields.map((field) => this.#field(field, scope));
    for (const field of fields) {
      const name = `${scope.fullName && `.${scope.fullName}`}.${field.name}`;
      this.#extensions.push({ extendee, name, field });
    }
    return { extendee, fields };
  }

  #message(message: Message, scope: Scope): Message {
    const { fields, fullName } = scope.definition as Definition;
    const names = new Set([...message.reservedNames, ...message.oneofs.map(({ name }) => name)]);
    for (const field of message.fields) {
      if (names.has(field.name) || fields.has(field.number)) {
        const problem = `its name or its number ${field.number} is reserved or used twice`;
        throw new SchemaError(`${fullName}.${field.name}: ${problem}`);
      }
      names.add(field.name);
      fields.set(field.number, this.#field(field, scope));
    }
    const reserved = firstWithin([...fields.keys()], message.reservedRanges);
    if (reserved !== undefined) {
      const name = fields.get(reserved)?.name;
      this.#violation(`${fullName}.${name}: the number ${reserved} is reserved`);
    }
    return { ...this.#qualify(message, scope), fields: [...fields.values()] };
  }

  #field(field: Field, scope: Scope): LinkedField {
    const { keyType, label, name, number, oneof, options, type } = field;
    if (
      keyType !== undefined &&
      (!scalarTypes.has(keyType) || /double|float|bytes/.test(keyType))
    ) {
      throw new SchemaError(`${scope.fullName}.${name}: ${keyType} cannot be the key of a map`);
    }
    const target = scalarTypes.has(type) ? undefined : this.#find(type, scope, name);
    const fullName = target === undefined ? type : `.${target.fullName}`;
    return { keyType, label, name, number, oneof, options, type: fullName, target };
  }

  #fullName(type: string, scope: Scope, user: string): string {
    const definition = this.#find(type, scope, user);
    return definition === undefined ? type : `.${definition.fullName}`;
  }

  #find(type: string, scope: Scope, user: string): Definition | undefined {
    const definition = scope.find(type.split("."));
    if (definition === undefined) {
      const problem = `the type ${type} is unknown: define it, or import its file`;
      this.#violation(`${scope.fullName}.${user}: ${problem}`);
    }
    return definition;
  }
}

/**
 * @param isLenient leaves unknown imports and types unresolved, since a codec may never need them
 * @throws SchemaError
 */
export const linkProto = (
  file: ProtoFile,
  references: ReadonlyMap<string, LinkedFile>,
  isLenient = false,
): LinkedFile => new Linker(file, isLenient).link(references);
