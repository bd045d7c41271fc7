// A .proto file whose type names are resolved.

import type { Enum, Field, Message, ProtoFile } from "./proto-file.js";

export interface Definition {
  readonly kind: "message" | "enum";
  readonly fullName: string;
  readonly declaration: Message | Enum;
  readonly file: ProtoFile;
  readonly isMapEntry: boolean;
  /** The fields of a message, by number. */
  readonly fields: Map<number, LinkedField>;
  /** The numbers of a proto2 enum, which is closed: a reader drops every other value. */
  readonly closedValues?: ReadonlySet<number> | undefined;
}

export interface LinkedField extends Field {
  /** Undefined for a scalar type, and for a type that lenient linking did not find. */
  readonly target: Definition | undefined;
}

export interface LinkedExtension {
  /** The full name of the extended message, with a leading dot. */
  readonly extendee: string;
  /** The full name of the field, with a leading dot. */
  readonly name: string;
  readonly field: LinkedField;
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
  /** The imported files, by path. */
  readonly imported: ReadonlyMap<string, LinkedFile>;
  readonly extensions: readonly LinkedExtension[];
}

/** Returns a repeated field of a map entry type as the `map<K, V>` that it stands for. */
export function asMap(field: LinkedField): LinkedField {
  const { label, target } = field;
  const [key, value] = [target?.fields.get(1), target?.fields.get(2)];
  if (label !== "repeated" || target?.isMapEntry !== true || !key || !value) {
    return field;
  }
  return { ...field, label: "", keyType: key.type, type: value.type, target: value.target };
}
