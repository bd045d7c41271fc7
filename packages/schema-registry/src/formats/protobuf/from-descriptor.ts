// Converts a file descriptor into a syntax tree. Custom options stay in the descriptor alone.

import {
  type Declaration,
  type Enum,
  type Extension,
  type Field,
  type Import,
  type Message,
  type Option,
  type ProtoFile,
  type Range,
  scalarTypes,
} from "@millrace/schema-formats";
import { invalidSchema } from "../../registry-error.js";
import {
  camelCase,
  type EnumDescriptor,
  type FieldDescriptor,
  type FileDescriptor,
  labelNumbers,
  type MessageDescriptor,
  type NamedDescriptor,
  type OptionsKind,
  type RangeDescriptor,
  standardOption,
  typeNumbers,
} from "./descriptor.js";

const scalarNames = new Map([...scalarTypes].map(([name, number]) => [number, name]));

/** The tree is printed and parsed again, so a name must not be able to hold other syntax. */
function checked(name: string | undefined, pattern = /^[\w.]+$/): string {
  if (name === undefined || !pattern.test(name)) {
    throw invalidSchema(`the descriptor has the invalid name ${JSON.stringify(name ?? "")}`);
  }
  return name;
}

const literal = (text: string): string =>
  `"${text.replace(/["\\]/g, "\\$&").replaceAll("\n", "\\n").replaceAll("\r", "\\r")}"`;

function optionsOf(kind: OptionsKind, { options = {} }: NamedDescriptor): Option[] {
  return Object.entries(options).flatMap(([key, value]) => {
    const option = standardOption(kind, key);
    const name = key.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
    const [symbol] = Object.entries(option?.values ?? {}).find(([, n]) => n === value) ?? [];
    const text = typeof value === "string" ? literal(value) : (symbol ?? String(value));
    return option === undefined ? [] : [{ name, value: text }];
  });
}

const declarationOf = (kind: OptionsKind, descriptor: NamedDescriptor): Declaration => ({
  name: checked(descriptor.name),
  options: optionsOf(kind, descriptor),
});

/** @param gap 1 if the descriptor's ranges exclude their end, as those of messages do */
const rangesOf = (ranges: RangeDescriptor[] | undefined, gap: number): Range[] =>
  (ranges ?? []).map(({ end = 0, start = 0 }) => [start, end - gap]);

function typeOf({ name, type, typeName }: FieldDescriptor): string {
  if (type === typeNumbers.group) {
    throw invalidSchema(`${name}: groups are not supported: use a nested message`);
  }
  return scalarNames.get(type ?? 0) ?? checked(typeName);
}

function fieldOf(field: FieldDescriptor, isProto3: boolean): Field {
  const { defaultValue, jsonName, label, number = 0, proto3Optional } = field;
  const { name, options } = declarationOf("Field", field);
  const type = typeOf(field);
  if (defaultValue !== undefined) {
    const unquoted = (): string => checked(defaultValue, /^[\w.+-]+$/);
    // The default of bytes has its escapes already.
    const bytes = (): string => `"${checked(defaultValue, /^(?:[^"\\\n]|\\.)*$/)}"`;
    const other = type === "bytes" ? bytes : unquoted;
    options.push({ name: "default", value: type === "string" ? literal(defaultValue) : other() });
  }
  if (jsonName !== undefined && jsonName !== camelCase(name)) {
    options.push({ name: "json_name", value: literal(jsonName) });
  }
  const singular = isProto3 && proto3Optional !== true ? "" : "optional";
  const plural = label === labelNumbers.required ? "required" : "repeated";
  const isSingular = (label ?? labelNumbers.optional) === labelNumbers.optional;
  return { name, options, number, type, label: isSingular ? singular : plural };
}

const extensionsOf = (fields: FieldDescriptor[] | undefined, isProto3: boolean): Extension[] =>
  (fields ?? []).map((field) => ({
    extendee: checked(field.extendee),
    fields: [fieldOf(field, isProto3)],
  }));

const enumOf = (descriptor: EnumDescriptor): Enum => ({
  ...declarationOf("Enum", descriptor),
  values: (descriptor.value ?? []).map((value) => ({
    ...declarationOf("EnumValue", value),
    number: value.number ?? 0,
  })),
  reservedRanges: rangesOf(descriptor.reservedRange, 0),
  reservedNames: (descriptor.reservedName ?? []).map((name) => checked(name)),
});

function messageOf(descriptor: MessageDescriptor, isProto3: boolean): Message {
  const { nestedType = [], oneofDecl = [] } = descriptor;
  const fields = (descriptor.field ?? []).map((each): Field => {
    const field = fieldOf(each, isProto3);
    const oneof = each.proto3Optional === true ? undefined : oneofDecl[each.oneofIndex ?? -1]?.name;
    return oneof === undefined ? field : { ...field, label: "", oneof };
  });
  return {
    ...declarationOf("Message", descriptor),
    fields,
    oneofs: oneofDecl.map((oneof) => declarationOf("Oneof", oneof)),
    messages: nestedType.map((nested) => messageOf(nested, isProto3)),
    enums: (descriptor.enumType ?? []).map(enumOf),
    extensions: extensionsOf(descriptor.extension, isProto3),
    extensionRanges: rangesOf(descriptor.extensionRange, 1),
    reservedRanges: rangesOf(descriptor.reservedRange, 1),
    reservedNames: (descriptor.reservedName ?? []).map((name) => checked(name)),
  };
}

function importsOf(file: FileDescriptor): Import[] {
  const modifiers = new Map<number, Import["modifier"]>([
    ...(file.weakDependency ?? []).map((index) => [index, "weak"] as const),
    ...(file.publicDependency ?? []).map((index) => [index, "public"] as const),
  ]);
  return (file.dependency ?? []).map((path, index) => ({
    path: checked(path, /^[^"\\\n]+$/),
    modifier: modifiers.get(index) ?? "",
  }));
}

/** @throws RegistryError `invalidSchema` */
export function fromDescriptor(file: FileDescriptor): ProtoFile {
  const syntax = file.syntax || "proto2";
  if (syntax !== "proto2" && syntax !== "proto3") {
    throw invalidSchema(`the syntax "${syntax}" is not supported: use proto2 or proto3`);
  }
  const isProto3 = syntax === "proto3";
  const name = file.package ? checked(file.package) : "";
  return {
    name,
    syntax,
    options: optionsOf("File", file),
    imports: importsOf(file),
    messages: (file.messageType ?? []).map((each) => messageOf(each, isProto3)),
    enums: (file.enumType ?? []).map(enumOf),
    extensions: extensionsOf(file.extension, isProto3),
    services: (file.service ?? []).map((service) => ({
      ...declarationOf("Service", service),
      methods: (service.method ?? []).map((method) => ({
        ...declarationOf("Method", method),
        inputType: checked(method.inputType),
        outputType: checked(method.outputType),
        clientStreaming: method.clientStreaming === true,
        serverStreaming: method.serverStreaming === true,
      })),
    })),
  };
}
