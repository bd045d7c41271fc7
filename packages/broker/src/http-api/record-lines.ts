// A record as one line of JSON, in both directions. A JSON value keeps its source text, because
// parsing and writing it again would round large numbers.

import {
  base64Of,
  type DecodedRecord,
  decodeRecordObject,
  InputError,
  jsonBytes,
  parseRecordLine,
} from "@millrace/client-core/internal";
import type { DecodedRecord as StoredRecord } from "@millrace/protocol";

export const encodings = ["text", "json", "base64"] as const;
export type Encoding = (typeof encodings)[number];

const JSON_TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]/g;

/** Returns `"name":…`, or `"nameBase64":…` for bytes that the encoding cannot hold. */
function member(name: string, bytes: Uint8Array | null, encoding: Encoding = "text"): string {
  if (bytes === null) {
    return `"${name}":null`;
  }
  const text = encoding === "base64" ? undefined : jsonBytes(bytes);
  if (typeof text === "string" && encoding === "text") {
    return `"${name}":${JSON.stringify(text)}`;
  }
  if (typeof text === "string" && isJson(text)) {
    // Valid JSON has line breaks only between tokens. In an event stream they would end the data.
    return `"${name}":${text.replace(/[\r\n]/g, " ")}`;
  }
  return `"${name}Base64":"${base64Of(bytes)}"`;
}

/** The text `null` does not count, because a reader would take it for a tombstone. */
function isJson(text: string): boolean {
  try {
    return JSON.parse(text) !== null;
  } catch {
    return false;
  }
}

/** Returns the record's JSON, which has no line break. */
export function encodeLine(partition: number, record: StoredRecord, encoding: Encoding): string {
  const headers = record.headers.map(
    ({ key, value }) => `{"key":${JSON.stringify(key)},${member("value", value)}}`,
  );
  const members = [
    `"partition":${partition},"offset":${record.offset},"timestamp":${record.timestamp}`,
    member("key", record.key),
    member("value", record.value, encoding),
    `"headers":[${headers.join(",")}]`,
  ];
  return `{${members.join(",")}}`;
}

type Fields = Readonly<Record<string, unknown>>;

const isObject = (json: unknown): json is Fields =>
  typeof json === "object" && json !== null && !Array.isArray(json);

/** Returns the source text of each member of a valid JSON object. */
function memberTexts(object: string): Map<string, string> {
  const texts = new Map<string, string>();
  let depth = 0;
  let name = "";
  let valueAt = -1;
  for (const { 0: token, index } of object.matchAll(JSON_TOKENS)) {
    if (depth === 1 && valueAt < 0 && token.startsWith('"')) {
      name = JSON.parse(token);
    } else if (depth === 1 && token === ":") {
      valueAt = index + 1;
    } else if (depth === 1 && valueAt >= 0 && (token === "," || token === "}")) {
      if (texts.has(name)) {
        throw new InputError("ambiguous", `The field ${JSON.stringify(name)} appears twice.`);
      }
      texts.set(name, object.slice(valueAt, index).trim());
      valueAt = -1;
    }
    depth += Number(token === "{" || token === "[") - Number(token === "}" || token === "]");
  }
  return texts;
}

/** Converts `nameBase64` to the form of `millrace consume --json`. */
function withBytes(fields: Fields, name: string): Fields {
  const { [`${name}Base64`]: base64, ...others } = fields;
  if (base64 === undefined) {
    return fields;
  }
  if (name in fields) {
    throw new InputError("ambiguous", `Give either "${name}" or "${name}Base64".`);
  }
  return { ...others, [name]: { base64 } };
}

function headerList(headers: unknown): unknown {
  if (isObject(headers)) {
    return Object.entries(headers).map(([key, value]) => ({ key, value }));
  }
  return Array.isArray(headers)
    ? headers.map((header: unknown) => (isObject(header) ? withBytes(header, "value") : header))
    : headers;
}

/**
 * Reads a line that {@link encodeLine} or `millrace consume --json` wrote. A key or value that is
 * other JSON becomes its source text; with the encoding `json` every value but null does.
 * @throws InputError
 */
export function decodeLine(line: string, encoding: Encoding): DecodedRecord {
  const fields = { ...parseRecordLine(line) };
  for (const [name, text] of memberTexts(line)) {
    const json = fields[name];
    const isBytes = isObject(json) && Object.keys(json).join() === "base64";
    const isPlain = typeof json === "string" || isBytes;
    const isSource =
      name === "value" ? encoding === "json" || !isPlain : name === "key" && !isPlain;
    if (isSource && json !== null) {
      fields[name] = text;
    }
  }
  const headers = headerList(fields["headers"]);
  return decodeRecordObject({ ...withBytes(withBytes(fields, "key"), "value"), headers }, line);
}
