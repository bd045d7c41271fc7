// The stored text of a queue's paused keys. Commas separate the keys, and a byte other than a letter,
// a digit or one of `_.:@/-` is written as `%XX`.

import { CHOSEN_KEY_BYTES_MAX, PAUSED_KEYS_MAX } from "@millrace/protocol";

/** The most characters of a configuration's value. */
export const PAUSED_TEXT_MAX = 32_767;

const wordsOf = (text: string): string[] => (text === "" ? [] : text.split(","));

export const keyWord = (key: Uint8Array): string =>
  String.fromCharCode(...key).replace(
    /[^\w.:@/-]/g,
    (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`,
  );

const keyOf = (word: string): Uint8Array =>
  Uint8Array.from(word.match(/%..|./g) ?? [], (part) =>
    part.length === 1 ? part.charCodeAt(0) : Number.parseInt(part.slice(1), 16),
  );

export const parsePausedKeys = (text: string): Uint8Array[] => wordsOf(text).map(keyOf);

function isKeyWord(word: string): boolean {
  const key = keyOf(word);
  return key.length > 0 && key.length <= CHOSEN_KEY_BYTES_MAX && keyWord(key) === word;
}

const fits = (text: string): boolean =>
  text.length <= PAUSED_TEXT_MAX && wordsOf(text).length <= PAUSED_KEYS_MAX;

export const arePausedKeys = (text: string): boolean =>
  fits(text) && wordsOf(text).every(isKeyWord);

/** Results of `keyWord`. */
export interface PausedKeysChange {
  readonly pause: readonly string[];
  readonly resume: readonly string[];
}

/** Returns undefined for a wrong key, or beyond the limits. The stored keys are not checked again. */
export function changePausedKeys(
  text: string,
  { pause, resume }: PausedKeysChange,
): string | undefined {
  const words = new Set([...wordsOf(text), ...pause]).difference(new Set(resume));
  const changed = [...words].join(",");
  return fits(changed) && pause.every(isKeyWord) ? changed : undefined;
}
