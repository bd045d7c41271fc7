// The search language: words that must occur, and comparisons such as `total>100` or `key=42`.
// The page evaluates it; the broker reads no values.

import type { ConsumerRecord } from "millrace";
import { typedMoment } from "../data/typed-time.js";
import { cborAsJson, hex } from "./cbor-text.js";
import { compareDecimals, compareTexts, type Decimal, decimalOf } from "./decimals.js";
import { binaryText, textOf } from "./decoding.js";
import { type FieldValue, fieldsAt, stringOf } from "./json-fields.js";
import { type Token, tokensOf } from "./json-text.js";

export type SearchedRecord = Pick<
  ConsumerRecord,
  "key" | "value" | "headers" | "partition" | "offset"
>;

export type Matcher = (record: SearchedRecord) => boolean;

export interface SearchMatcher extends Matcher {
  /** The compared fields that were looked for, and that no record has had so far. */
  missingFields(): string[];
}

interface Comparison {
  readonly path: string;
  readonly operator: string;
  readonly text: string;
  readonly number: Decimal | undefined;
  /** A quoted value equals only the same text. */
  readonly isQuoted: boolean;
  /** The moment that a date means, and the length of the day, minute or second that it names. */
  readonly time: { readonly atMs: number; readonly spanMs: number } | undefined;
}

interface Term {
  /** The term as plain text. A comparison falls back to it in records that lack the field. */
  readonly word: string;
  readonly comparison?: Comparison;
}

const quoted = String.raw`"(?:[^"\\]|\\.)*"`;
const fieldName = String.raw`(?:${quoted}|[^\s"=!<>])+`;
const termShape = new RegExp(
  String.raw`(${fieldName})\s*(!=|>=|<=|==|=|>|<)\s*(${quoted}|\S+)|(${quoted})|\S+`,
  "g",
);
const quotedParts = new RegExp(quoted, "g");
const onlyQuoted = new RegExp(`^${quoted}$`);

const lenient = new TextDecoder();
const DAY_MS = 86_400_000;
const timeUnits = [
  [1e6, DAY_MS],
  [1e10, 1_000],
  [1e14, 1],
  [1e17, 1e-3],
] as const;
export const folded = (text: string): string => text.normalize().toLowerCase();
const inner = (text: string): string => text.slice(1, -1).replace(/\\(["\\])/g, "$1");
const unquoted = (text: string): string => (onlyQuoted.test(text) ? inner(text) : text);

/**
 * Compiles a search. A field is `key`, `value`, `partition`, `offset`, `header.NAME`, or a path
 * into a JSON or CBOR value: `customer.city`, `items.0.price`, `"first name"`.
 * @param isUtc whether a date without a zone is in UTC
 */
export function matcherOf(search: string, isUtc = false): SearchMatcher {
  const terms = [...search.matchAll(termShape)].map((match) => termOf(match, isUtc));
  const isPresent = new Map<string, boolean>();
  const missingFields = (): string[] =>
    [...isPresent].flatMap(([path, isThere]) => (isThere ? [] : path));
  const matches: Matcher = (record) => {
    let tokens: readonly Token[] | undefined;
    const valueTokens = (): readonly Token[] => {
      tokens ??= tokensOfValue(record.value);
      return tokens;
    };
    return terms.every(({ comparison, word }) => {
      const values = comparison ? fieldsOf(record, comparison.path, valueTokens) : [];
      if (comparison && !isPresent.get(comparison.path)) {
        isPresent.set(comparison.path, values.length > 0);
      }
      return comparison && values.length > 0
        ? satisfies(values, comparison)
        : contains(record, word);
    });
  };
  return Object.assign(matches, { missingFields });
}

/** Matches one key exactly: as text, as `0x00ff`, or as the table shows it. */
export function keyMatcherOf(key: string): Matcher {
  const digits = /^0x([\da-f]+)$/i.exec(key)?.[1]?.toLowerCase();
  return ({ key: own }) =>
    own !== null && (textsOf(own).includes(key) || (digits !== undefined && hex(own) === digits));
}

/** Matches the JSON of a registered key, whatever its spaces and its order of fields. A string needs no quotes. */
export function jsonKeyMatcherOf(key: string): Matcher {
  const forms = [key, JSON.stringify(key)].flatMap((text) => canonical(text) ?? []);
  return ({ key: own }) => own !== null && forms.includes(canonical(lenient.decode(own)) ?? "");
}

function canonical(json: string): string | undefined {
  const sorted = (_: string, value: unknown, context?: { readonly source?: string }): unknown => {
    if (typeof value === "object" && value !== null && !Array.isArray(value)) {
      return Object.entries(value).sort(([one], [other]) => compareTexts(one, other));
    }
    return typeof value === "number"
      ? { number: decimalOf(context?.source ?? String(value)) }
      : value;
  };
  try {
    return JSON.stringify(JSON.parse(json, sorted));
  } catch {
    return undefined;
  }
}

function timeOf(text: string, isUtc: boolean): Comparison["time"] {
  const [date, minute, second, fraction] =
    /^\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d(\.)?)?)?/.exec(text) ?? [];
  try {
    const spanMs = fraction ? 1 : second ? 1_000 : minute ? 60_000 : DAY_MS;
    return date ? { atMs: typedMoment(text, isUtc), spanMs } : undefined;
  } catch {
    return undefined;
  }
}

/** Reads a time with a zone, or a number since 1970 whose size tells its unit: days, seconds, or a part of one. */
function momentOf({ text, type }: FieldValue): number | undefined {
  if (type !== "number") {
    return /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/.test(text)
      ? Date.parse(text) || undefined
      : undefined;
  }
  const number = Number(text);
  const [, unitMs = 1e-6] = timeUnits.find(([below]) => Math.abs(number) < below) ?? [];
  // A date has no zone, and its noon is on the same day in all of them.
  return number * unitMs + (unitMs === DAY_MS ? DAY_MS / 2 : 0);
}

function termOf(
  [whole, name, operator = "=", compared = ""]: RegExpMatchArray,
  isUtc: boolean,
): Term {
  if (name === undefined) {
    return { word: folded(unquoted(whole)) };
  }
  const indexed = name.includes('"') ? name : name.replace(/\[(\d+)\]/g, ".$1").replace(/^\./, "");
  const path = indexed.replace(quotedParts, inner).normalize();
  const text = unquoted(compared).normalize();
  // The page shows numbers with commas.
  const digits = /^-?\d{1,3}(,\d{3})+(\.\d+)?$/.test(text) ? text.replaceAll(",", "") : text;
  const meaning = {
    number: decimalOf(digits),
    time: timeOf(text, isUtc),
    isQuoted: onlyQuoted.test(compared),
  };
  return { word: folded(whole), comparison: { path, operator, text, ...meaning } };
}

function tokensOfValue(value: Uint8Array | null): readonly Token[] {
  if (value === null) {
    return [];
  }
  return tokensOf(lenient.decode(value)) ?? tokensOf(cborAsJson(value) ?? "") ?? [];
}

/** Returns the bytes as text and, for binary data, also in the notation of the table. */
function textsOf(bytes: Uint8Array): readonly string[] {
  const text = textOf(bytes);
  return text === undefined ? [binaryText(bytes), lenient.decode(bytes)] : [text];
}

/** Also looks into JSON's strings, because encoders escape quotes, slashes and letters outside ASCII. */
export function hasWord(text: string, word: string): boolean {
  const isIn = (part: string): boolean => folded(part).includes(word);
  return (
    isIn(text) ||
    (text.includes("\\") &&
      (tokensOf(text) ?? []).some((token) => token.text.startsWith('"') && isIn(stringOf(token))))
  );
}

function contains({ headers, key, value }: SearchedRecord, word: string): boolean {
  const isIn = (bytes: Uint8Array | null): boolean =>
    bytes !== null && textsOf(bytes).some((text) => hasWord(text, word));
  return (
    isIn(value) || isIn(key) || headers.some((each) => hasWord(each.key, word) || isIn(each.value))
  );
}

/** A name such as `key` means the part of the record and also a field of that name in the value. */
function fieldsOf(
  record: SearchedRecord,
  path: string,
  valueTokens: () => readonly Token[],
): readonly FieldValue[] {
  const paths = path.startsWith("value.") ? [path, path.slice("value.".length)] : [path];
  return [...partsOf(record, path), ...paths.flatMap((each) => fieldsAt(valueTokens(), each))];
}

function partsOf(record: SearchedRecord, path: string): readonly FieldValue[] {
  const valuesOf = (bytes: Uint8Array | null): readonly FieldValue[] =>
    (bytes === null ? [""] : textsOf(bytes).slice(0, 1)).map((text) => ({ text, type: "string" }));
  if (path === "key" || path === "value") {
    return valuesOf(record[path]);
  }
  if (path === "partition" || path === "offset") {
    return [{ text: String(record[path]), type: "number" }];
  }
  return path.startsWith("header.")
    ? record.headers
        .filter(({ key }) => `header.${key.normalize()}` === path)
        .flatMap(({ value }) => valuesOf(value))
    : [];
}

/** Returns undefined for values of different types, which have no order. */
function orderOf(value: FieldValue, comparison: Comparison): number | undefined {
  const { isQuoted, number, operator, text, time } = comparison;
  const isOrdering = /[<>]/.test(operator);
  const atMs = time && momentOf(value);
  if (time && atMs !== undefined) {
    return isOrdering ? atMs - time.atMs : Math.floor((atMs - time.atMs) / time.spanMs);
  }
  // The string "007" differs from 7, but it is less than 10. A schema's decimal is a string such as "100.10".
  const isDecimal = !isQuoted && /^-?(0|[1-9]\d*)\.\d+$/.test(value.text);
  const found =
    value.type === "number" || isOrdering || isDecimal ? decimalOf(value.text) : undefined;
  if (number && found) {
    return compareDecimals(found, number);
  }
  // A year is a number, and the beginning of a date.
  const hasOrder = value.type === "string" && (number === undefined || /^\d{4}-/.test(value.text));
  return isOrdering && !hasOrder ? undefined : compareTexts(value.text.normalize(), text);
}

function satisfies(values: readonly FieldValue[], comparison: Comparison): boolean {
  const { operator } = comparison;
  const orders = values.flatMap((value) => orderOf(value, comparison) ?? []);
  if (operator === "!=") {
    return orders.every((order) => order !== 0);
  }
  return orders.some((order) => operator.includes(order === 0 ? "=" : order < 0 ? "<" : ">"));
}
