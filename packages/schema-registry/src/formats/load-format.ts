// Loads a format and its libraries on first use, so that a broker without schemas never does.

import type { Format, SchemaType } from "./format.js";

const loaders: Readonly<Record<SchemaType, () => Promise<Format>>> = {
  AVRO: async () => (await import("./avro/avro.js")).avro,
  JSON: async () => (await import("./json-schema/json-schema.js")).jsonSchema,
  PROTOBUF: async () => (await import("./protobuf/protobuf.js")).protobuf,
};

const loaded: Partial<Record<SchemaType, Promise<Format>>> = {};

export function loadFormat(type: SchemaType): Promise<Format> {
  loaded[type] ??= loaders[type]();
  return loaded[type];
}
