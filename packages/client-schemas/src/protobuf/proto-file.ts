// Parses a .proto file into the descriptions that the codec interprets. Only the parser of
// protobufjs is used: resolving a field there generates code, which a content policy forbids.

import protobuf from "protobufjs";
import { DataError } from "../encoding/data-error.js";
import { referencesInOrder, type SchemaSource } from "../schema-serde.js";
import { enumScalar, type Scalar, scalarTypes } from "./proto-scalars.js";

export interface ProtoField {
  readonly name: string;
  readonly number: number;
  readonly type: Scalar | ProtoMessage;
  /** The type of a map's keys. */
  readonly keyType: Scalar | undefined;
  readonly isRepeated: boolean;
  readonly isRequired: boolean;
  /** False: the zero value is not written, and an absent field is read as that value. */
  readonly hasPresence: boolean;
  readonly oneof: string | undefined;
}

export interface ProtoMessage {
  readonly name: string;
  /** In the order of their numbers. */
  readonly fields: Map<string, ProtoField>;
  readonly byNumber: Map<number, ProtoField>;
}

const KEEP_NAMES = { keepCase: true };

const messagesIn = (parent: protobuf.NamespaceBase): protobuf.Type[] =>
  parent.nestedArray.filter((each) => each instanceof protobuf.Type);

/**
 * Returns whether a scalar without a label has no presence: in proto3, or by an edition's option.
 */
function isImplicit(field: protobuf.Field): boolean {
  for (let at: protobuf.ReflectionObject | null = field; at !== null; at = at.parent) {
    const presence = at.options?.["features"]?.field_presence;
    const edition = (at as { _edition?: string | null })._edition;
    if (presence !== undefined || edition) {
      return presence === "IMPLICIT" || edition === "proto3";
    }
  }
  return false;
}

export class ProtoFile {
  readonly #root = new protobuf.Root();
  /** The file alone, because message paths do not count the messages of its imports. */
  readonly #own: protobuf.NamespaceBase;
  readonly #messages = new Map<protobuf.Type, ProtoMessage>();

  constructor(source: SchemaSource) {
    const references = referencesInOrder(source);
    const loaded = new Set(references.map(({ name }) => name));
    for (const { schema } of [...references, source]) {
      for (const path of protobuf.parse(schema, this.#root, KEEP_NAMES).imports ?? []) {
        const wellKnown = loaded.has(path) ? undefined : protobuf.common.get(path)?.nested;
        loaded.add(path);
        if (wellKnown !== undefined) {
          this.#root.addJSON(wellKnown);
        }
      }
    }
    const { root, package: name } = protobuf.parse(source.schema, KEEP_NAMES);
    this.#own = name ? root.define(name) : root;
  }

  /** Returns the path of a message, by its name with or without the package. */
  indexesOf(name: string): readonly number[] {
    const indexes: number[] = [];
    let found: protobuf.ReflectionObject | null = this.#own.lookup(name, [protobuf.Type]);
    for (; found instanceof protobuf.Type && found.parent !== null; found = found.parent) {
      indexes.unshift(messagesIn(found.parent).indexOf(found));
    }
    if (indexes.length === 0) {
      throw new DataError(`the schema has no message ${name}`);
    }
    return indexes;
  }

  messageAt(indexes: readonly number[]): ProtoMessage {
    let parent = this.#own;
    for (const index of indexes) {
      const child = messagesIn(parent)[index];
      if (child === undefined) {
        throw new DataError(`the schema has no message at the path ${indexes.join(".")}`);
      }
      parent = child;
    }
    return this.#describe(this.#root.lookupType(parent.fullName));
  }

  #describe(type: protobuf.Type): ProtoMessage {
    const known = this.#messages.get(type);
    if (known !== undefined) {
      return known;
    }
    // The message is known before its fields are described, because they may refer to it.
    const message: ProtoMessage = { name: type.name, fields: new Map(), byNumber: new Map() };
    this.#messages.set(type, message);
    try {
      for (const each of type.fieldsArray.toSorted((one, other) => one.id - other.id)) {
        const field = this.#field(type, each);
        message.fields.set(field.name, field);
        message.byNumber.set(field.number, field);
      }
    } catch (error) {
      this.#messages.clear();
      throw error;
    }
    return message;
  }

  #field(parent: protobuf.Type, field: protobuf.Field): ProtoField {
    const type = scalarTypes.get(field.type) ?? this.#namedType(parent, field.type);
    const oneof = field.partOf?.name;
    return {
      name: field.name,
      number: field.id,
      type,
      keyType: field instanceof protobuf.MapField ? scalarTypes.get(field.keyType) : undefined,
      isRepeated: field.repeated,
      isRequired: (field as { rule?: string }).rule === "required",
      hasPresence: "fields" in type || oneof !== undefined || !isImplicit(field),
      oneof,
    };
  }

  #namedType(parent: protobuf.Type, name: string): Scalar | ProtoMessage {
    const type = parent.lookup(name, [protobuf.Type, protobuf.Enum]);
    if (type instanceof protobuf.Enum) {
      return enumScalar(type.values);
    }
    if (!(type instanceof protobuf.Type)) {
      throw new DataError(`the type ${name} is not defined; add its file to the references`);
    }
    if ((type as { group?: boolean }).group === true) {
      throw new DataError(`${name} is a group, which is not supported; use a message`);
    }
    return this.#describe(type);
  }
}
