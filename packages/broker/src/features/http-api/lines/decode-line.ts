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

/** Yields the strings and the punctuation of valid JSON. A pattern for strings would recurse. */
function* tokensOf(json: string): Generator<{ readonly token: string; readonly index: number }> {
  const starts = /["{}[\],:]/g;
  for (let match = starts.exec(json); match !== null; match = starts.exec(json)) {
    const { index } = match;
    let last = index;
    if (match[0] === '"') {
      for (last++; json[last] !== '"'; last++) {
        last += Number(json[last] === "\\");
      }
    }
    starts.lastIndex = last + 1;
    yield { token: json.slice(index, last + 1), index };
  }
}

/** Returns the source text of each member of a valid JSON object. */
function memberTexts(object: string): Map<string, string> {
  const texts = new Map<string, string>();
  let depth = 0;
  let name = "";
  let valueAt = -1;
  for (const { token, index } of tokensOf(object)) {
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
