// The error of an append whose key has another version. A leader reports one for a whole batch, so
// the client of a shared commit makes the others.

import { createTextDecoder } from "@millrace/runtime";
import { MillraceError } from "../errors.js";
import { NO_VERSION } from "./key-version.js";

const SHOWN_KEY_BYTES = 100;

const decoder = createTextDecoder();

export function conflictError(
  topic: string,
  { expect, key }: { readonly expect: string; readonly key: Uint8Array },
): MillraceError {
  const name = JSON.stringify(decoder.decode(key.subarray(0, SHOWN_KEY_BYTES)));
  const problem =
    expect === NO_VERSION ? "already has records" : `no longer has the version ${expect}`;
  return new MillraceError(
    "VERSION_CONFLICT",
    `the key ${name} in topic ${topic} ${problem}; read it again`,
  );
}
