// A .proto file as a syntax tree. Records name their message by its position in the file, so the
// tree keeps the order of declarations.

export interface Option {
  readonly name: string;
  /** The value as source text. */
  readonly value: string;
}

export interface Declaration {
  readonly name: string;
  readonly options: Option[];
}

/** Both ends are included. */
export type Range = readonly [first: number, last: number];

export interface Reserving {
  readonly reservedRanges: Range[];
  readonly reservedNames: string[];
}

export interface Field extends Declaration {
  readonly number: number;
  readonly label: "" | "optional" | "required" | "repeated";
  /** A scalar type, or a type's name as written. For a map, the type of its values. */
  readonly type: string;
  readonly keyType?: string | undefined;
  readonly oneof?: string | undefined;
}

export interface Extension {
  readonly extendee: string;
  readonly fields: Field[];
}

export interface Container extends Declaration {
  readonly messages: Message[];
  readonly enums: Enum[];
  readonly extensions: Extension[];
}

export interface Message extends Container, Reserving {
  readonly fields: Field[];
  readonly oneofs: Declaration[];
  readonly extensionRanges: Range[];
  /** The message is the body of a proto2 group. */
  readonly isGroup?: boolean | undefined;
}

export interface Enum extends Declaration, Reserving {
  readonly values: (Declaration & { readonly number: number })[];
}

export interface Method extends Declaration {
  readonly inputType: string;
  readonly outputType: string;
  readonly clientStreaming: boolean;
  readonly serverStreaming: boolean;
}

export interface Service extends Declaration {
  readonly methods: Method[];
}

export interface Import {
  readonly path: string;
  readonly modifier: "" | "public" | "weak";
}

/** `name` is the package. */
export interface ProtoFile extends Container {
  readonly syntax: "proto2" | "proto3" | "editions";
  readonly imports: Import[];
  readonly services: Service[];
}

/** Returns whether a message is the type of a map's entries, which descriptors declare. */
export const isMapEntry = ({ options }: Message): boolean =>
  options.some(({ name, value }) => name === "map_entry" && value === "true");

export const FIELD_NUMBER_MAX = 2 ** 29 - 1;
export const ENUM_NUMBER_MAX = 2 ** 31 - 1;

/** The scalar types, with their numbers in `FieldDescriptorProto.Type`. */
export const scalarTypes: ReadonlyMap<string, number> = new Map(
  Object.entries({
    double: 1,
    float: 2,
    int64: 3,
    uint64: 4,
    int32: 5,
    fixed64: 6,
    fixed32: 7,
    bool: 8,
    string: 9,
    bytes: 12,
    uint32: 13,
    sfixed32: 15,
    sfixed64: 16,
    sint32: 17,
    sint64: 18,
  }),
);
