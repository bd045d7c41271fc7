// `FileDescriptorProto`, the binary form in which Confluent's clients exchange .proto files.
// protobufjs generates code only for descriptor.proto itself; a user's schema is data to it.

import protobufjs from "protobufjs";
import descriptorProto from "protobufjs/google/protobuf/descriptor.json" with { type: "json" };
import { invalidSchema } from "../../registry-error.js";

export type OptionValues = Record<string, unknown>;

export interface NamedDescriptor {
  name?: string;
  options?: OptionValues | undefined;
}

export interface RangeDescriptor {
  start?: number;
  end?: number;
}

export interface FieldDescriptor extends NamedDescriptor {
  number?: number;
  label?: number;
  type?: number | undefined;
  typeName?: string | undefined;
  extendee?: string;
  defaultValue?: string | undefined;
  oneofIndex?: number | undefined;
  jsonName?: string;
  proto3Optional?: boolean | undefined;
}

export interface ReservingDescriptor extends NamedDescriptor {
  reservedRange?: RangeDescriptor[];
  reservedName?: string[];
}

export interface EnumDescriptor extends ReservingDescriptor {
  value?: (NamedDescriptor & { number?: number })[];
}

export interface MessageDescriptor extends ReservingDescriptor {
  field?: FieldDescriptor[];
  extension?: FieldDescriptor[];
  nestedType?: MessageDescriptor[];
  enumType?: EnumDescriptor[];
  extensionRange?: RangeDescriptor[];
  oneofDecl?: NamedDescriptor[];
}

export interface MethodDescriptor extends NamedDescriptor {
  inputType?: string;
  outputType?: string;
  clientStreaming?: boolean;
  serverStreaming?: boolean;
}

export interface FileDescriptor extends NamedDescriptor {
  package?: string | undefined;
  syntax?: string | undefined;
  dependency?: string[];
  publicDependency?: number[];
  weakDependency?: number[];
  messageType?: MessageDescriptor[];
  enumType?: EnumDescriptor[];
  extension?: FieldDescriptor[];
  service?: (NamedDescriptor & { method?: MethodDescriptor[] })[];
}

export const labelNumbers = { optional: 1, required: 2, repeated: 3 } as const;
export const typeNumbers = { group: 10, message: 11, enum: 14 } as const;

const root = protobufjs.Root.fromJSON(descriptorProto as protobufjs.INamespace).resolveAll();
const fileType = root.lookupType("google.protobuf.FileDescriptorProto");
const { base64 } = protobufjs.util;

export type OptionsKind =
  | "File"
  | "Message"
  | "Field"
  | "Oneof"
  | "Enum"
  | "EnumValue"
  | "Service"
  | "Method";

/** Protobuf's default `json_name`, which is also how protobufjs names a descriptor's fields. */
export const camelCase = (name: string): string =>
  name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase());

/** Returns a standard option that holds one string, boolean or enum value. */
export function standardOption(
  kind: OptionsKind,
  key: string,
): { readonly type: string; readonly values: Record<string, number> | undefined } | undefined {
  const { fields } = root.lookupType(`google.protobuf.${kind}Options`);
  const field = Object.hasOwn(fields, key) ? fields[key] : undefined;
  if (field === undefined || field.repeated || field.resolvedType instanceof protobufjs.Type) {
    return undefined;
  }
  return { type: field.type, values: field.resolvedType?.values };
}

/** Every .proto text has a space or a semicolon, and base64 has neither. */
export const isDescriptor = (text: string): boolean =>
  text.length % 4 === 0 && /^[A-Za-z0-9+/]+={0,2}$/.test(text);

/** @throws RegistryError `invalidSchema` */
export function decodeDescriptor(text: string): FileDescriptor {
  try {
    const bytes = new Uint8Array(base64.length(text));
    base64.decode(text, bytes, 0);
    return fileType.toObject(fileType.decode(bytes));
  } catch (error) {
    const cause = (error as Error).message;
    throw invalidSchema(`the text is neither a .proto file nor a base64 descriptor (${cause})`);
  }
}

export function encodeDescriptor(descriptor: FileDescriptor): string {
  const bytes = fileType.encode(descriptor).finish();
  return base64.encode(bytes, 0, bytes.length);
}
