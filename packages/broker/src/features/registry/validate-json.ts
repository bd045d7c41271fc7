// Checks a JSON text against one version, for the dashboard's form. Confluent's API has no such path.

import { textBytes } from "@millrace/client-core";
import { isMillraceError, MillraceError, reasonOf } from "@millrace/protocol";
import type { Caller } from "../../requests/caller.js";
import type { JsonEncoding } from "./json-encoding.js";
import type { SchemaRequest } from "./registry-host.js";

function jsonOf(body: string): string {
  try {
    const { json } = JSON.parse(body);
    if (typeof json === "string") {
      return json;
    }
  } catch {
    // The refusal below describes the body.
  }
  throw new MillraceError("INVALID_REQUEST", 'expected a body such as {"json": "{}"}');
}

/** Returns `{}`, or the `problem` with the text. */
export async function validateJson(
  encoding: JsonEncoding,
  { body, parameters, subject }: SchemaRequest,
  caller: Caller,
): Promise<string> {
  const bytes = textBytes(jsonOf(body));
  const given = parameters.get("version");
  const version = given === "latest" ? given : Number(given);
  const part = subject.endsWith("-key") ? "key" : "value";
  const encoder = await encoding.load({ subject, version, part }, caller);
  if (encoder === undefined) {
    throw new MillraceError("INVALID_REQUEST", `the subject ${subject} lacks this version`);
  }
  const record = {
    key: bytes,
    value: bytes,
    headers: [],
    partition: undefined,
    timestamp: undefined,
  };
  try {
    await encoding.run(() => encoder.encode(record));
    return "{}";
  } catch (error) {
    if (!isMillraceError(error)) {
      throw error;
    }
    return JSON.stringify({ problem: reasonOf(error) });
  }
}
