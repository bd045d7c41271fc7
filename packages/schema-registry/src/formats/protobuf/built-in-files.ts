// The files that a schema may import without a reference, with the types that they define.
// Clients bring their own copies, and these types never change, so their names suffice.

const words = (text: string): string[] => text.split(" ");
const pascalCase = (name: string): string =>
  name.replace(/(?:^|_)(\w)/g, (_, letter: string) => letter.toUpperCase());

/** The files of google/protobuf and google/type whose types are not just named after the file. */
const irregular: Readonly<Record<string, string>> = {
  "protobuf/api": "Api Method Mixin",
  "protobuf/descriptor": [
    "FileDescriptorSet FileDescriptorProto DescriptorProto FieldDescriptorProto",
    "EnumDescriptorProto FileOptions MessageOptions FieldOptions OneofOptions EnumOptions",
    "EnumValueOptions ServiceOptions MethodOptions ExtensionRangeOptions",
  ].join(" "),
  "protobuf/struct": "Struct Value ListValue NullValue",
  "protobuf/type": "Type Field Enum EnumValue Option Syntax",
  "protobuf/wrappers": words("Double Float Int64 UInt64 Int32 UInt32 Bool String Bytes")
    .map((type) => `${type}Value`)
    .join(" "),
  "type/datetime": "DateTime TimeZone",
  "type/dayofweek": "DayOfWeek",
  "type/latlng": "LatLng",
  "type/timeofday": "TimeOfDay",
};

const regular = [
  ...words("any duration empty field_mask source_context timestamp").map((f) => `protobuf/${f}`),
  ...words("calendar_period color date decimal expr fraction interval").map((f) => `type/${f}`),
  ...words("localized_text money month phone_number postal_address").map((f) => `type/${f}`),
  "type/quaternion",
];

function googleFile(file: string): [path: string, types: string[]] {
  const [folder, name = ""] = file.split("/");
  const types = words(irregular[file] ?? pascalCase(name));
  return [`google/${file}.proto`, types.map((type) => `google.${folder}.${type}`)];
}

/** The full names of each file's types. */
export const builtInFiles: ReadonlyMap<string, readonly string[]> = new Map([
  ...[...regular, ...Object.keys(irregular)].map(googleFile),
  ["confluent/meta.proto", ["confluent.Meta"]],
  ["confluent/type/decimal.proto", ["confluent.type.Decimal"]],
  ["confluent/types/decimal.proto", ["confluent.type.Decimal"]],
]);

export const isBuiltInEnum = (fullName: string): boolean =>
  /\.(NullValue|Syntax|CalendarPeriod|DayOfWeek|Month)$/.test(fullName);
