// Reads a record from one line of JSON. A JSON value keeps its source text, because parsing and
// writing it again would round large numbers.

import {
  type DecodedRecord,
  decodeRecordObject,
  InputError,
  parseRecordLine,
} from "@millrace/client-core";
import { recordIdProblem } from "@millrace/protocol";

export interface DecodedLine extends DecodedRecord {
  readonly recordId?: string;
}

/** The parts of a record that are stored as JSON also when they are strings. */
export type JsonParts = readonly ("key" | "value")[];

type Fields = Readonly<Record<string, unknown>>;

const isObject = (json: unknown): json is Fields =>
  typeof json === "object" && json !== null && !Array.isArray(json);

/** Returns the index of the quote that ends a string of valid JSON. A pattern would recurse. */
function stringEnd(json: string, start: number): number {
  let last = start + 1;
  while (json[last] !== '"') {
    last += json[last] === "\\" ? 2 : 1;
  }
  return last;
}

/**
 * Returns the source text of each member of a valid JSON object. A line is read in one turn of the
 * event loop, so nothing is allocated for its nested values.
 */
function memberTexts(object: string): Map<string, string> {
  const texts = new Map<string, string>();
  let depth = 0;
  let name = "";
  let valueAt = -1;
  for (let index = 0; index < object.length; index++) {
    const character = object[index];
    if (character === '"') {
      const start = index;
      index = stringEnd(object, start);
      name = depth === 1 && valueAt < 0 ? JSON.parse(object.slice(start, index + 1)) : name;
    } else if (depth === 1 && character === ":") {
      valueAt = index + 1;
    } else if (depth === 1 && valueAt >= 0 && (character === "," || character === "}")) {
      if (texts.has(name)) {
        throw new InputError("ambiguous", `The field ${JSON.stringify(name)} appears twice.`);
      }
      texts.set(name, object.slice(valueAt, index).trim());
      valueAt = -1;
    }
    depth += Number(character === "{" || character === "[");
    depth -= Number(character === "}" || character === "]");
  }
  return texts;
}

/** Converts `nameBase64` to the form of `millrace consume --json`. */
function withBytes(fields: Fields, name: string): Fields {
  if (fields[`${name}Base64`] === undefined) {
    return fields;
  }
  const { [`${name}Base64`]: base64, ...others } = fields;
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
 * Reads a line that `encodeLine` or `millrace consume --json` wrote. A key or value that is
 * other JSON becomes its source text; in `asJson` everything but null does.
 * @throws InputError
 */
export function decodeLine(line: string, asJson: JsonParts): DecodedLine {
  const { recordId, ...rest } = parseRecordLine(line);
  const fields: Record<string, unknown> = rest;
  for (const [name, text] of memberTexts(line)) {
    const json = fields[name];
    const isBytes = isObject(json) && Object.keys(json).join() === "base64";
    const isPlain = typeof json === "string" || isBytes;
    const isSource = (name === "key" || name === "value") && (asJson.includes(name) || !isPlain);
    if (isSource && json !== null) {
      fields[name] = text;
    }
  }
  const headers = headerList(fields["headers"]);
  const record = decodeRecordObject(
    { ...withBytes(withBytes(fields, "key"), "value"), headers },
    line,
    ["recordId"],
  );
  return recordId === undefined ? record : { ...record, recordId: checkedId(recordId) };
}

function checkedId(json: unknown): string {
  const problem = typeof json === "string" ? recordIdProblem(json) : "expected a string";
  if (problem !== undefined) {
    throw new InputError("malformed", `"recordId" is invalid: ${problem}.`);
  }
  return json as string;
}
