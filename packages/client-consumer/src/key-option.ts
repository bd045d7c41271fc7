// The rules for a key that users name, and for the option `keys`.

import { isBytes, type Rule, refusal, rule } from "@millrace/client-core";
import { keyLimits, utf8Of } from "@millrace/protocol";
import { totalBytes } from "@millrace/runtime";

/** All keys of a consumer travel in each of its requests. */
const KEYS_BYTES_MAX = 256 * 1024;

type Key = string | Uint8Array;

const content = rule<Key>(
  "a string or bytes",
  (value) => typeof value === "string" || isBytes(value),
);

/** Returns a copy of the key's bytes. */
export const keyRule: Rule<Uint8Array> = (value, name) => {
  const key = content(value, name);
  const bytes = typeof key === "string" ? utf8Of(key) : new Uint8Array(key);
  if (bytes.length > keyLimits.keyBytes) {
    throw refusal(`${name}: expected at most ${keyLimits.keyBytes} bytes, got ${bytes.length}`);
  }
  return bytes;
};

/** Returns a list of bytes, although its type is that of the option. */
export const keysRule: Rule<Key | readonly Key[]> = (value, name) => {
  if (!Array.isArray(value)) {
    return [keyRule(value, name)];
  }
  if (value.length === 0 || value.length > keyLimits.keysPerReader) {
    throw refusal(`${name}: expected 1 to ${keyLimits.keysPerReader} keys, got ${value.length}`);
  }
  const keys = Array.from(value, (key, index) => keyRule(key, `${name}[${index}]`));
  if (totalBytes(keys) > KEYS_BYTES_MAX) {
    throw refusal(`${name}: expected at most ${KEYS_BYTES_MAX} bytes in all keys together`);
  }
  return keys;
};
