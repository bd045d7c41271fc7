// The registry's records as the JSON keys and values of Confluent's `_schemas` topic.

import type { RecordCodec } from "@millrace/coordinator";
import { ProtocolError, reasonOf } from "@millrace/protocol";
import { createTextDecoder, createTextEncoder } from "@millrace/runtime";
import { RegistryError } from "../registry-error.js";
import { configOf, contentOf, isFields, isPositive, modeOf } from "./fields.js";
import { fingerprintOf, type Hashing } from "./fingerprint.js";
import type { Fields, IdRange, RegistryRecord, Version } from "./records.js";

const encoder = createTextEncoder();
const decoder = createTextDecoder({ fatal: true });

/** Returns the key and the value. The order of a key's fields is fixed, for compaction. */
export function recordFields(record: RegistryRecord): readonly [Fields, Fields | null] {
  if (record.kind === "maxId") {
    return [
      { keytype: "NOOP", magic: 0 },
      { maxId: record.value, range: record.range },
    ];
  }
  const subject = record.subject || null;
  switch (record.kind) {
    case "schema":
      return [
        { keytype: "SCHEMA", subject, version: record.version, magic: 1 },
        record.value && { ...record.value },
      ];
    case "config":
      return [
        { keytype: "CONFIG", subject, magic: 0 },
        record.value && { subject, ...record.value },
      ];
    case "mode":
      return [
        { keytype: "MODE", subject, magic: 0 },
        record.value && { subject, mode: record.value },
      ];
  }
}

const malformed = (problem: string): ProtocolError =>
  new ProtocolError("CORRUPT_MESSAGE", `a record of the schema registry is malformed: ${problem}`);

/** @throws ProtocolError `CORRUPT_MESSAGE` */
export function parseFields(bytes: Uint8Array | null): Fields {
  let value: unknown;
  try {
    value = bytes && JSON.parse(decoder.decode(bytes));
  } catch {
    throw malformed("its key or value is not JSON");
  }
  if (!isFields(value)) {
    throw malformed("its key or value is not a JSON object");
  }
  return value;
}

function versionOf(subject: string, version: number, value: Fields, hashing: Hashing): Version {
  const { deleted, descriptor, guid, id } = value;
  if (!isPositive(id)) {
    throw malformed(`version ${version} of ${subject} has no id`);
  }
  const content = contentOf(value);
  return {
    subject,
    version,
    id,
    guid: typeof guid === "string" ? guid : fingerprintOf(content, subject, hashing),
    ...content,
    descriptor: typeof descriptor === "string" ? descriptor : undefined,
    deleted: deleted === true,
  };
}

function rangeOf(value: unknown): IdRange | undefined {
  const { lastId, name } = isFields(value) ? value : ({} as Fields);
  return typeof name === "string" && isPositive(lastId) ? { name, lastId } : undefined;
}

function read(key: Fields, value: Fields | null, hashing: Hashing): RegistryRecord | undefined {
  const { keytype, version } = key;
  const subject = key["subject"] ?? "";
  if (typeof subject !== "string") {
    throw malformed("its subject is not a string");
  }
  switch (keytype) {
    case "SCHEMA":
      if (subject === "" || !isPositive(version)) {
        throw malformed("its key lacks the subject or the version");
      }
      return {
        kind: "schema",
        subject,
        version,
        value: value && versionOf(subject, version, value, hashing),
      };
    case "CONFIG":
      return { kind: "config", subject, value: value && configOf(value) };
    case "MODE":
      return { kind: "mode", subject, value: value && modeOf(value) };
    case "NOOP":
      return {
        kind: "maxId",
        value: isPositive(value?.["maxId"]) ? value["maxId"] : 0,
        range: rangeOf(value?.["range"]),
      };
    default:
      return undefined;
  }
}

/**
 * Returns undefined for an unknown `keytype`.
 * @throws ProtocolError `CORRUPT_MESSAGE`
 */
export function recordOf(
  key: Fields,
  value: Fields | null,
  hashing: Hashing,
): RegistryRecord | undefined {
  try {
    return read(key, value, hashing);
  } catch (error) {
    throw error instanceof RegistryError ? malformed(reasonOf(error)) : error;
  }
}

export const recordCodec = (hashing: Hashing): RecordCodec<RegistryRecord> => ({
  encode(record) {
    const [key, value] = recordFields(record);
    return {
      key: encoder.encode(JSON.stringify(key)),
      value: value && encoder.encode(JSON.stringify(value)),
    };
  },
  decode: (key, value) => recordOf(parseFields(key), value && parseFields(value), hashing),
});
