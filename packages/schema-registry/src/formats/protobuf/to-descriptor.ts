// Converts a linked file into a file descriptor. Custom options stay in the text alone.

import { createTextDecoder } from "@millrace/runtime";
import {
  type Declaration,
  type Enum,
  type Extension,
  type Field,
  type Import,
  isString,
  type LinkedFile,
  type Message,
  type Range,
  scalarTypes,
  Tokens,
} from "@millrace/schema-formats";
import {
  camelCase,
  type EnumDescriptor,
  type FieldDescriptor,
  type FileDescriptor,
  labelNumbers,
  type MessageDescriptor,
  type NamedDescriptor,
  type OptionsKind,
  type OptionValues,
  type RangeDescriptor,
  standardOption,
  typeNumbers,
} from "./descriptor.js";

const decoder = createTextDecoder();
const escapes: Readonly<Record<string, number>> = { a: 7, b: 8, t: 9, n: 10, v: 11, f: 12, r: 13 };
const ESCAPE = /\\(?:[xX][\da-fA-F]{1,2}|[0-7]{1,3}|[^uU])/g;
const ESCAPES = new RegExp(`(?:${ESCAPE.source})+|\\\\u([\\da-fA-F]{4})`, "g");

function byteOf(escaped: string): number {
  const body = escaped.slice(1);
  if (/^[xX]./.test(body)) {
    return Number.parseInt(body.slice(1), 16);
  }
  return /^[0-7]/.test(body) ? Number.parseInt(body, 8) : (escapes[body] ?? body.charCodeAt(0));
}

/** Returns the content of adjacent string literals, with its escapes. */
function contentOf(value: string): string {
  let content = "";
  for (const tokens = new Tokens(value); isString(tokens.next);) {
    content += tokens.string();
  }
  return content;
}

const stringOf = (value: string): string =>
  contentOf(value).replace(ESCAPES, (run, unit: string | undefined) =>
    unit === undefined
      ? decoder.decode(Uint8Array.from(run.match(ESCAPE) ?? [], byteOf))
      : String.fromCharCode(Number.parseInt(unit, 16)),
  );

function namedOf(kind: OptionsKind, { name, options }: Declaration): NamedDescriptor {
  const values: OptionValues = {};
  for (const option of options) {
    const key = camelCase(option.name);
    const standard = standardOption(kind, key);
    if (standard?.values !== undefined) {
      values[key] = Object.hasOwn(standard.values, option.value)
        ? standard.values[option.value]
        : 0;
    } else if (standard !== undefined) {
      values[key] = standard.isBoolean ? option.value === "true" : stringOf(option.value);
    }
  }
  return { name, options: Object.keys(values).length > 0 ? values : undefined };
}

function defaultOf({ options, type }: Field): string | undefined {
  const value = options.find(({ name }) => name === "default")?.value;
  if (value === undefined || type === "string" || type === "bytes") {
    return value && (type === "string" ? stringOf(value) : contentOf(value));
  }
  const [, sign, digits] = /^(-?)(0[xX][\da-fA-F]{1,16}|0[0-7]{1,22})$/.exec(value) ?? [];
  return digits === undefined ? value : `${sign}${BigInt(digits.replace(/^0(?=\d)/, "0o"))}`;
}

const rangesOf = (ranges: readonly Range[], gap: number): RangeDescriptor[] =>
  ranges.map(([start, last]) => ({ start, end: last + gap }));

const enumOf = (declaration: Enum): EnumDescriptor => ({
  ...namedOf("Enum", declaration),
  value: declaration.values.map((each) => ({ ...namedOf("EnumValue", each), number: each.number })),
  reservedRange: rangesOf(declaration.reservedRanges, 0),
  reservedName: declaration.reservedNames,
});

function fieldOf(field: Field, { qualified, visible }: LinkedFile): FieldDescriptor {
  const target = field.type.startsWith(".") ? visible.get(field.type.slice(1)) : undefined;
  const jsonName = field.options.find(({ name }) => name === "json_name")?.value;
  return {
    ...namedOf("Field", field),
    number: field.number,
    label: labelNumbers[field.label || "optional"],
    type: target === undefined ? scalarTypes.get(field.type) : typeNumbers[target.kind],
    typeName: target && field.type,
    defaultValue: defaultOf(field),
    jsonName: jsonName === undefined ? camelCase(field.name) : stringOf(jsonName),
    proto3Optional: (qualified.syntax === "proto3" && field.label === "optional") || undefined,
  };
}

const extensionsOf = (extensions: readonly Extension[], file: LinkedFile): FieldDescriptor[] =>
  extensions.flatMap(({ extendee, fields }) =>
    fields.map((field) => ({ ...fieldOf(field, file), extendee })),
  );

function entryOf({ keyType = "", name, type }: Field, file: LinkedFile): MessageDescriptor {
  const part = { label: "" as const, options: [] };
  return {
    name: `${camelCase(`_${name}`)}Entry`,
    options: { mapEntry: true },
    field: [
      fieldOf({ ...part, name: "key", number: 1, type: keyType }, file),
      fieldOf({ ...part, name: "value", number: 2, type }, file),
    ],
  };
}

function messageOf(message: Message, scope: string, file: LinkedFile): MessageDescriptor {
  const fullName = `${scope}.${message.name}`;
  const oneofDecl = message.oneofs.map((oneof) => namedOf("Oneof", oneof));
  const oneofIndexes = new Map(message.oneofs.map(({ name }, index) => [name, index]));
  // Map entries come last, so that nested messages keep the positions that they have in the text.
  const nestedType = message.messages.map((nested) => messageOf(nested, fullName, file));
  const field = message.fields.map((each): FieldDescriptor => {
    const descriptor = fieldOf(each, file);
    if (each.keyType !== undefined) {
      const entry = entryOf(each, file);
      nestedType.push(entry);
      const typeName = `${fullName}.${entry.name}`;
      return { ...descriptor, label: labelNumbers.repeated, type: typeNumbers.message, typeName };
    }
    const oneofIndex = descriptor.proto3Optional
      ? oneofDecl.push({ name: `_${each.name}` }) - 1
      : oneofIndexes.get(each.oneof ?? "");
    return { ...descriptor, oneofIndex };
  });
  return {
    ...namedOf("Message", message),
    field,
    oneofDecl,
    nestedType,
    enumType: message.enums.map(enumOf),
    extension: extensionsOf(message.extensions, file),
    extensionRange: rangesOf(message.extensionRanges, 1),
    reservedRange: rangesOf(message.reservedRanges, 1),
    reservedName: message.reservedNames,
  };
}

export function toDescriptor(linked: LinkedFile): FileDescriptor {
  const file = linked.qualified;
  const importsThatAre = (wanted: Import["modifier"]): number[] =>
    file.imports.flatMap(({ modifier }, index) => (modifier === wanted ? [index] : []));
  return {
    ...namedOf("File", file),
    // Clients replace the name with that of the reference.
    name: "default",
    package: file.name || undefined,
    syntax: file.syntax === "proto3" ? file.syntax : undefined,
    dependency: file.imports.map(({ path }) => path),
    publicDependency: importsThatAre("public"),
    weakDependency: importsThatAre("weak"),
    messageType: file.messages.map((each) => messageOf(each, file.name && `.${file.name}`, linked)),
    enumType: file.enums.map(enumOf),
    extension: extensionsOf(file.extensions, linked),
    service: file.services.map((service) => ({
      ...namedOf("Service", service),
      method: service.methods.map(({ name, options, ...signature }) => ({
        ...signature,
        ...namedOf("Method", { name, options }),
      })),
    })),
  };
}
