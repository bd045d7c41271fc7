// Turns linked messages into the descriptions from which the codec is compiled.

import { asMap, type Definition, type LinkedField, type Option } from "@millrace/schema-formats";
import { DataError } from "../encoding/data-error.js";
import type { Fields, Origin } from "../encoding/scalars.js";
import type { ValueKind } from "../value-shape.js";
import { defaultOf } from "./proto-defaults.js";
import { enumScalar, type Scalar, scalarTypes } from "./proto-scalars.js";
import type { ProtoTypes } from "./proto-types.js";

export interface ProtoField {
  readonly name: string;
  readonly number: number;
  readonly type: Scalar | ProtoMessage;
  /** The type of a map's keys. */
  readonly keyType: Scalar | undefined;
  /** A map with a declared entry type can be written as an object or as a list of entries. */
  readonly otherForm?: ProtoField | undefined;
  readonly isRepeated: boolean;
  readonly isRequired: boolean;
  /** False: the zero value is not written, and an absent field is read as that value. */
  readonly hasPresence: boolean;
  readonly oneof: string | undefined;
  /** The declared default, which a program reads while the field is unset. */
  readonly defaultValue?: unknown;
}

export interface ProtoMessage {
  readonly name: string;
  readonly fullName: string;
  /** In the order of their numbers. A field that a writer may name in two ways appears twice. */
  readonly fields: Map<string, ProtoField>;
  readonly byNumber: Map<number, ProtoField>;
  /** By the names of Protobuf's own JSON form. */
  readonly byJsonName: Map<string, ProtoField>;
  readonly origin: Origin;
  wellKnown?: WellKnownJson | undefined;
}

/** Converts a message whose JSON is not an object of its fields. */
export interface WellKnownJson {
  readonly kinds: readonly ValueKind[];
  /** JSON's null is one of its values, and not an absent field. */
  readonly takesNull?: boolean;
  /** Returns the fields. A value of the wrong form may stay, and is refused later. */
  fromJson(value: unknown, depth: number): unknown;
  toJson(fields: Fields, depth: number): unknown;
}

/** Returns a message of the schema or its imports. */
export type FindMessage = (fullName: string) => ProtoMessage | undefined;

/** Makes types read and write the values of JSON. */
export interface JsonMapping {
  /** `name` is a keyword, or an enum's full name. */
  scalar(type: Scalar, name: string): Scalar;
  wellKnown(message: ProtoMessage, find: FindMessage): WellKnownJson | undefined;
}

/** Returns the value of an edition's `features.field_presence`. */
const presenceIn = (options: readonly Option[]): string | undefined =>
  options
    .map(({ name, value }) => /^features\b.*\bfield_presence\W+(\w+)/.exec(`${name} ${value}`)?.[1])
    .find((presence) => presence !== undefined);

function isImplicit({ label, options }: LinkedField, { declaration, file }: Definition): boolean {
  if (file.syntax !== "editions") {
    return file.syntax === "proto3" && label !== "optional";
  }
  return presenceIn([...options, ...declaration.options, ...file.options]) === "IMPLICIT";
}

function declaredDefault(
  { keyType, label, name, options }: LinkedField,
  type: ProtoField["type"],
): unknown {
  const source = options.find((option) => option.name === "default")?.value;
  if (source === undefined || "fields" in type || label === "repeated" || keyType !== undefined) {
    return undefined;
  }
  try {
    return defaultOf(source, type);
  } catch (error) {
    throw new DataError(`the default of the field ${name} is invalid: ${(error as Error).message}`);
  }
}

const camelCase = (name: string): string =>
  name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase());

/** An extension's name begins with a dot. An option's value is source text, with its quotes. */
const jsonNameOf = ({ name, options }: LinkedField): string =>
  name.startsWith(".")
    ? `[${name.slice(1)}]`
    : (options.find((option) => option.name === "json_name")?.value.slice(1, -1) ??
      camelCase(name));

export class ProtoMessages {
  readonly #types: ProtoTypes;
  readonly #json: JsonMapping | undefined;
  readonly #messages = new Map<Definition, ProtoMessage>();
  readonly #enums = new Map<Definition, Scalar>();
  /** A queue instead of recursion, because a chain of messages can be arbitrarily long. */
  readonly #pending: (readonly [Definition, ProtoMessage])[] = [];

  constructor(types: ProtoTypes, json: JsonMapping | undefined) {
    this.#types = types;
    this.#json = json;
  }

  /** @throws DataError */
  at(indexes: readonly number[]): ProtoMessage {
    return this.#complete(this.#types.messageAt(indexes));
  }

  readonly #find: FindMessage = (fullName) => {
    const definition = this.#types.messageNamed(fullName);
    return definition && this.#complete(definition);
  };

  #complete(root: Definition): ProtoMessage {
    const message = this.#message(root);
    try {
      // The loop also visits the entries that it appends.
      for (const [definition, each] of this.#pending) {
        this.#addFields(definition, each);
      }
    } catch (error) {
      this.#messages.clear();
      throw error;
    } finally {
      this.#pending.length = 0;
    }
    return message;
  }

  #message(definition: Definition): ProtoMessage {
    let message = this.#messages.get(definition);
    if (message === undefined) {
      message = {
        name: definition.declaration.name,
        fullName: definition.fullName,
        fields: new Map(),
        byNumber: new Map(),
        byJsonName: new Map(),
        origin: this.#json ? "json" : "program",
      };
      message.wellKnown = this.#json?.wellKnown(message, this.#find);
      this.#messages.set(definition, message);
      this.#pending.push([definition, message]);
    }
    return message;
  }

  #addFields(owner: Definition, message: ProtoMessage): void {
    const extensions = this.#types
      .extensionsOf(owner)
      .filter(({ field }) => !owner.fields.has(field.number))
      .map(({ field, name }) => ({ ...field, name }));
    const declared = [...owner.fields.values(), ...extensions];
    // The values of the built-in `google.protobuf.Value` have names such as `stringValue`.
    const isCamelCase = owner.fullName === "google.protobuf.Value" && this.#types.isBuiltIn(owner);
    for (const each of declared.sort((one, other) => one.number - other.number)) {
      const field = this.#eitherForm(each, owner);
      const read = isCamelCase ? { ...field, name: camelCase(field.name) } : field;
      message.fields.set(field.name, field).set(read.name, read);
      message.byNumber.set(read.number, read);
      message.byJsonName.set(jsonNameOf(each), read);
    }
  }

  /** A program gets a map in the form that its file declares, and JSON always has an object. */
  #eitherForm(declared: LinkedField, owner: Definition): ProtoField {
    const field = this.#field(declared, owner);
    const folded = asMap(declared);
    if (folded === declared) {
      return field;
    }
    const map = this.#field(folded, owner);
    return this.#json ? { ...map, otherForm: field } : { ...field, otherForm: map };
  }

  #field(field: LinkedField, owner: Definition): ProtoField {
    const { keyType, label, name, number, oneof, target } = field;
    const scalar = scalarTypes.get(field.type);
    const type = scalar
      ? this.#scalar(scalar, field.type)
      : this.#named(target ?? this.#types.find(field.type, owner));
    const hasPresence = "fields" in type || oneof !== undefined || !isImplicit(field, owner);
    return {
      name,
      number,
      type,
      keyType: keyType === undefined ? undefined : scalarTypes.get(keyType),
      isRepeated: label === "repeated",
      isRequired: label === "required",
      hasPresence,
      oneof,
      // ProtoJSON leaves an unset field out, so that an export and its import set none.
      defaultValue: hasPresence && !this.#json ? declaredDefault(field, type) : undefined,
    };
  }

  #scalar(type: Scalar, name: string): Scalar {
    return this.#json?.scalar(type, name) ?? type;
  }

  #named(definition: Definition): Scalar | ProtoMessage {
    const { declaration } = definition;
    if ("values" in declaration) {
      const type =
        this.#enums.get(definition) ??
        this.#scalar(enumScalar(declaration.values), definition.fullName);
      this.#enums.set(definition, type);
      return type;
    }
    if (declaration.isGroup === true) {
      throw new DataError(`${declaration.name} is a group, which is not supported; use a message`);
    }
    return this.#message(definition);
  }
}
