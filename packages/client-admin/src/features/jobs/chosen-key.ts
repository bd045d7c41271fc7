// The option `key`, which narrows a call to the jobs of one key.

import { refusal, rule, textBytes } from "@millrace/client-core";
import { CHOSEN_KEY_BYTES_MAX } from "@millrace/protocol";

const textOrBytes = rule<string | Uint8Array>(
  "text or bytes; leave it out for all keys",
  (value) => typeof value === "string" || value instanceof Uint8Array,
);

/** The option's entry in a table of options. `chosenKey` checks it, because a table cannot tell undefined from absent. */
export const keyOption = { key: (): undefined => undefined };

/**
 * Returns the bytes of `options.key`. A key that is present without a value is refused, because the
 * call would otherwise apply to all keys.
 * @throws MillraceError `INVALID_CONFIG_VALUE`
 */
export function chosenKey(options: object): Uint8Array | undefined {
  if (!("key" in options)) {
    return undefined;
  }
  const given = textOrBytes(options.key, "key");
  const key = typeof given === "string" ? textBytes(given) : new Uint8Array(given);
  if (key.length === 0 || key.length > CHOSEN_KEY_BYTES_MAX) {
    throw refusal(`key: expected 1 to ${CHOSEN_KEY_BYTES_MAX} bytes, got ${key.length}`);
  }
  return key;
}

export const hasKey = (job: { readonly key: Uint8Array | null }, key: Uint8Array): boolean =>
  job.key?.length === key.length && job.key.every((byte, at) => byte === key[at]);
