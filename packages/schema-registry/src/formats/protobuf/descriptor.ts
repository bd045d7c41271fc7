// `FileDescriptorProto`, the binary form in which Confluent's clients exchange .proto files.

import {
  create,
  type DescMessage,
  fromBinary,
  isFieldSet,
  type Message,
  type MessageInitShape,
  ScalarType,
  toBinary,
} from "@bufbuild/protobuf";
import { base64Decode, base64Encode } from "@bufbuild/protobuf/wire";
import { FileDescriptorProtoSchema, file_google_protobuf_descriptor } from "@bufbuild/protobuf/wkt";
import { DEPTH_MAX } from "../../limits.js";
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

export type OptionsKind =
  "File" | "Message" | "Field" | "Oneof" | "Enum" | "EnumValue" | "Service" | "Method";

/** Protobuf's default `json_name`, which is also how the library names a descriptor's fields. */
export const camelCase = (name: string): string =>
  name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase());

interface StandardOption {
  readonly isBoolean: boolean;
  /** The values of an enum. */
  readonly values: Record<string, number> | undefined;
}

/** Returns a standard option that holds one string, boolean or enum value. */
export function standardOption(kind: OptionsKind, key: string): StandardOption | undefined {
  const field = file_google_protobuf_descriptor.messages
    .find(({ name }) => name === `${kind}Options`)
    ?.fields.find(({ localName }) => localName === key);
  if (field?.fieldKind === "enum") {
    const values = Object.fromEntries(field.enum.values.map(({ name, number }) => [name, number]));
    return { isBoolean: false, values };
  }
  return field?.fieldKind === "scalar"
    ? { isBoolean: field.scalar === ScalarType.BOOL, values: undefined }
    : undefined;
}

/**
 * Returns the fields that are set, in the order of their numbers. The order of options is part of
 * the stored text, and so of a schema's identity.
 */
function setFields(type: DescMessage, message: Message): Record<string, unknown> {
  const fields = type.fields.filter((field) => isFieldSet(message, field));
  return Object.fromEntries(
    fields
      .sort((one, other) => one.number - other.number)
      .map(({ localName, message: inner }) => {
        const value = (message as Record<string, unknown>)[localName];
        const plain = (item: unknown): unknown =>
          inner ? setFields(inner, item as Message) : item;
        return [localName, Array.isArray(value) ? value.map(plain) : plain(value)];
      }),
  );
}

/** Every .proto text has a space or a semicolon, and base64 has neither. */
export const isDescriptor = (text: string): boolean =>
  text.length % 4 === 0 && /^[A-Za-z0-9+/]+={0,2}$/.test(text);

/** @throws RegistryError `invalidSchema` */
export function decodeDescriptor(text: string): FileDescriptor {
  try {
    // The file, a field and its options add levels to those of the messages.
    const options = { readUnknownFields: false, recursionLimit: DEPTH_MAX + 10 };
    const file = fromBinary(FileDescriptorProtoSchema, base64Decode(text), options);
    return setFields(FileDescriptorProtoSchema, file);
  } catch (error) {
    const cause = (error as Error).message;
    throw invalidSchema(`the text is neither a .proto file nor a base64 descriptor (${cause})`);
  }
}

export function encodeDescriptor(descriptor: FileDescriptor): string {
  const fields = descriptor as MessageInitShape<typeof FileDescriptorProtoSchema>;
  return base64Encode(
    toBinary(FileDescriptorProtoSchema, create(FileDescriptorProtoSchema, fields)),
  );
}
