// The files that a schema may import without a reference, as in Confluent's registry.

import { descriptorTypes } from "./descriptor-types.js";
import { commonTypes, wellKnownTypes } from "./google-types.js";

const confluentMeta = `
  message Meta {
    string doc = 1; map<string, string> params = 2; repeated string tags = 3;
    repeated Rule rules = 4;
  }
  message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }`;
const decimal = "message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }";
const variant = "message Variant { bytes metadata = 1; bytes value = 2; }";

const proto3 = (packageName: string, body: string): string =>
  `syntax = "proto3"; package ${packageName}; ${body}`;

const googleFiles = (folder: string, bodies: Readonly<Record<string, string>>) =>
  Object.entries(bodies).map(
    ([name, body]) => [`google/${folder}/${name}.proto`, proto3(`google.${folder}`, body)] as const,
  );

let files: ReadonlyMap<string, string> | undefined;

/** Returns the text of each built-in file, by path. */
export function builtInFiles(): ReadonlyMap<string, string> {
  // A table at the top level would stay in the bundles of programs that use only Avro.
  files ??= new Map([
    ...googleFiles("protobuf", wellKnownTypes),
    ...googleFiles("type", commonTypes),
    ["google/protobuf/descriptor.proto", `package google.protobuf; ${descriptorTypes}`],
    ["confluent/meta.proto", proto3("confluent", confluentMeta)],
    ["confluent/type/decimal.proto", proto3("confluent.type", decimal)],
    ["confluent/types/decimal.proto", proto3("confluent.type", decimal)],
    ["confluent/type/variant.proto", proto3("confluent.type", variant)],
  ]);
  return files;
}
