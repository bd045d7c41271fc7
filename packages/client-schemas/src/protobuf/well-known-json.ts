// The well-known types that Protobuf's JSON mapping does not write as an object of their fields.
// A value that the mapping cannot express stays such an object wherever that is unambiguous.

import { JsonNumber } from "@millrace/schema-formats";
import { DataError, deeper, mismatch } from "../encoding/data-error.js";
import { type Fields, isFields } from "../encoding/scalars.js";
import { momentOf, nanosOf } from "../encoding/time-text.js";
import type { FindMessage, ProtoMessage, WellKnownJson } from "./proto-messages.js";
import { readProtobuf } from "./read-protobuf.js";
import { writeProtobuf } from "./write-protobuf.js";

const DURATION = /^(-?)(\d{1,12})(?:\.(\d{1,9}))?s$/;
const DURATION_SECONDS_MAX = 315_576_000_000;
const WRAPPER = /^(Double|Float|U?Int(32|64)|Bool|String|Bytes)Value$/;

/** Returns the point and 3, 6 or 9 digits, or nothing for 0. */
const fractionOf = (nanos: number): string =>
  nanos === 0
    ? ""
    : `.${String(nanos)
        .padStart(9, "0")
        .replace(/(000)+$/, "")}`;

/** The years 1 to 9999. */
const isTimestamp = (seconds: number, nanos: number): boolean =>
  seconds >= -62_135_596_800 && seconds < 253_402_300_800 && nanos >= 0 && nanos < 1e9;

/** `parse` returns undefined for text that is not `expected`, and `print` for fields that have no text. */
const textual = (
  expected: string,
  parse: (text: string) => Fields | undefined,
  print: (fields: Fields) => string | undefined,
): WellKnownJson => ({
  kinds: ["object", "symbol"],
  fromJson: (value) => {
    const fields = typeof value === "string" ? parse(value) : value;
    if (!isFields(fields)) {
      throw mismatch(expected, value);
    }
    return fields;
  },
  toJson: (fields) => print(fields) ?? fields,
});

const timestamp = textual(
  "a time with its zone, such as 2026-01-31T12:00:00Z",
  (text) => {
    const moment = momentOf(text);
    if (!moment?.hasZone || !isTimestamp(moment.seconds, moment.nanos)) {
      return undefined;
    }
    return { seconds: moment.seconds, nanos: moment.nanos };
  },
  (fields) => {
    const [seconds, nanos] = [Number(fields["seconds"]), Number(fields["nanos"])];
    return isTimestamp(seconds, nanos)
      ? `${new Date(seconds * 1000).toISOString().slice(0, 19)}${fractionOf(nanos)}Z`
      : undefined;
  },
);

const duration = textual(
  "a duration such as 1.5s, of at most 10,000 years",
  (text) => {
    const [, minus, seconds, fraction] = DURATION.exec(text) ?? [];
    if (seconds === undefined || Number(seconds) > DURATION_SECONDS_MAX) {
      return undefined;
    }
    const sign = minus === "" ? 1 : -1;
    return { seconds: sign * Number(seconds), nanos: sign * nanosOf(fraction) };
  },
  (fields) => {
    const [seconds, nanos] = [Number(fields["seconds"]), Number(fields["nanos"])];
    const [whole, part] = [Math.abs(seconds), Math.abs(nanos)];
    return whole <= DURATION_SECONDS_MAX && part < 1e9 && seconds * nanos >= 0
      ? `${seconds < 0 || nanos < 0 ? "-" : ""}${whole}${fractionOf(part)}s`
      : undefined;
  },
);

const fieldMask = textual(
  "paths such as user.displayName,id",
  (text) => {
    if (text.includes("_")) {
      throw new DataError("a field mask's paths are in camel case, such as user.displayName");
    }
    const paths = text.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
    return { paths: text === "" ? [] : paths.split(",") };
  },
  (fields) => {
    const paths = fields["paths"] as string[];
    return paths.some((path) => /^$|[A-Z,]|_(?![a-z])/.test(path))
      ? undefined
      : paths.join(",").replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
  },
);

/** A message that is written as its only field. */
const only = (name: string, kind: "array" | "object"): WellKnownJson => ({
  kinds: [kind],
  fromJson(value) {
    if (kind === "array" ? !Array.isArray(value) : !isFields(value)) {
      throw mismatch(`an ${kind}`, value);
    }
    return { [name]: value };
  },
  toJson: (fields) => fields[name],
});

function valueFieldOf(value: unknown): string {
  if (value instanceof JsonNumber || typeof value === "number" || typeof value === "bigint") {
    return "number_value";
  }
  if (typeof value === "object") {
    return value === null ? "null_value" : Array.isArray(value) ? "list_value" : "struct_value";
  }
  return typeof value === "string" ? "string_value" : "bool_value";
}

const anyValue: WellKnownJson = {
  // A field of a table stays text, unless it holds an array or an object.
  kinds: ["array", "object", "symbol"],
  takesNull: true,
  fromJson(value) {
    // A large double is printed with its shortest digits, which must be accepted again.
    if (
      typeof value === "bigint" &&
      BigInt(Number(value)) !== value &&
      String(Number(value)) !== String(value)
    ) {
      throw new DataError(`a Value is a double, which would round ${value}; write it as a string`);
    }
    return { [valueFieldOf(value)]: value };
  },
  toJson(fields) {
    const [value = null] = Object.values(fields);
    if (typeof value === "number" && !Number.isFinite(value)) {
      throw new DataError(`JSON has no Value for the number ${value}`);
    }
    return value;
  },
};

const wrapper = (message: ProtoMessage): WellKnownJson => ({
  // An empty field of a table is no value.
  get kinds() {
    const type = message.fields.get("value")?.type;
    const kinds = type === undefined || "fields" in type ? [] : type.kinds;
    return [...kinds.map((kind) => (kind === "string" ? "symbol" : kind)), "object"] as const;
  },
  fromJson: (value) => (isFields(value) || value === null ? value : { value }),
  toJson: (fields) => fields["value"],
});

function any(find: FindMessage): WellKnownJson {
  const packedBy = (url: unknown): ProtoMessage | undefined =>
    typeof url === "string" ? find(url.slice(url.lastIndexOf("/") + 1)) : undefined;
  return {
    kinds: ["object"],
    fromJson(value, depth) {
      if (!isFields(value) || value["@type"] === undefined) {
        return value;
      }
      const { "@type": url, ...rest } = value;
      const packed = packedBy(url);
      if (packed === undefined) {
        throw new DataError(
          `the schema does not define ${JSON.stringify(String(url))}; import its file, or write { "type_url": URL, "value": BASE64 }`,
        );
      }
      if (packed.wellKnown && Object.keys(rest).join() !== "value") {
        throw new DataError(`expected only "value" beside the "@type" of a ${packed.name}`);
      }
      const content = packed.wellKnown ? rest["value"] : rest;
      return { type_url: url, value: writeProtobuf(packed, content, deeper(depth)) };
    },
    toJson(fields, depth) {
      const { type_url: url, value } = fields as { type_url: string; value: Uint8Array };
      const packed = packedBy(url);
      if (packed === undefined) {
        return url === "" && value.length === 0 ? {} : fields;
      }
      const content = readProtobuf(packed, value, deeper(depth));
      return { "@type": url, ...(packed.wellKnown ? { value: content } : (content as Fields)) };
    },
  };
}

const byName = new Map([
  ["Timestamp", timestamp],
  ["Duration", duration],
  ["FieldMask", fieldMask],
  ["Struct", only("fields", "object")],
  ["ListValue", only("values", "array")],
  ["Value", anyValue],
]);

export function wellKnownJson(message: ProtoMessage, find: FindMessage): WellKnownJson | undefined {
  const { fullName, name } = message;
  if (fullName !== `google.protobuf.${name}`) {
    return undefined;
  }
  return name === "Any" ? any(find) : WRAPPER.test(name) ? wrapper(message) : byName.get(name);
}
