// The words of errors about what a user passed: what came, and which name may have been meant. Must
// not throw, whatever the value is.

import { printable } from "@millrace/runtime";

const NAME_LENGTH_MAX = 60;

/**
 * "name: expected this, got that". The message shows short values. Anything that may be user data
 * goes through `kindOf` instead.
 */
export function mismatch(name: string, expected: string, value: unknown): string {
  return `${name}: expected ${expected}, got ${shown(value)}`;
}

function shown(value: unknown): string {
  switch (typeof value) {
    case "string":
      return `"${printableName(value)}"`;
    case "number":
    case "boolean":
      return String(value);
    default:
      return kindOf(value);
  }
}

/** "a number", "an array", "a Date": what `value` is, without what is in it. */
export function kindOf(value: unknown): string {
  if (value === null || value === undefined) {
    return String(value);
  }
  if (typeof value !== "object") {
    return withArticle(typeof value);
  }
  if (value instanceof Date && Number.isNaN(value.getTime())) {
    return "an invalid Date";
  }
  const name = classOf(value);
  return withArticle(name === "Object" || name === "Array" ? name.toLowerCase() : name);
}

function classOf(value: object): string {
  try {
    return printableName(Object.prototype.toString.call(value).slice("[object ".length, -1));
  } catch {
    return "Object";
  }
}

function withArticle(noun: string): string {
  // "a Uint8Array", as it is spoken.
  return `${/^[aeio]/i.test(noun) ? "an" : "a"} ${noun}`;
}

export function printableName(name: string): string {
  return printable(name, NAME_LENGTH_MAX);
}

/** The candidate that was probably meant by `word`: it begins the same, or few letters differ. */
export function nearestOf(word: string, candidates: readonly string[]): string | undefined {
  if (word.length > NAME_LENGTH_MAX) {
    return undefined;
  }
  const typed = word.toLowerCase();
  let nearest: string | undefined;
  let fewest = 1 + Math.min(3, Math.floor(typed.length / 3));
  for (const candidate of candidates) {
    const known = candidate.toLowerCase();
    const beginsSame = typed.length > 2 && (known.startsWith(typed) || typed.startsWith(known));
    const changes = beginsSame ? 0.5 : editDistance(typed, known);
    if (changes < fewest) {
      nearest = candidate;
      fewest = changes;
    }
  }
  return nearest;
}

/** Letters to insert, delete or replace (Levenshtein, 1965). */
export function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, column) => column);
  for (let line = 1; line <= a.length; line++) {
    const next = [line];
    for (let column = 1; column <= b.length; column++) {
      const replaced = (row[column - 1] ?? 0) + (a[line - 1] === b[column - 1] ? 0 : 1);
      next.push(Math.min(replaced, (row[column] ?? 0) + 1, (next[column - 1] ?? 0) + 1));
    }
    row = next;
  }
  return row[b.length] ?? 0;
}
