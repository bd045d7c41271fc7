// The search language: words that must occur, and comparisons such as `total>100` or `key=42`.
// The page evaluates it; the broker reads no values.

import type { ConsumerRecord } from "millrace";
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
const folded = (text: string): string => text.normalize().toLowerCase();
const inner = (text: string): string => text.slice(1, -1).replace(/\\(["\\])/g, "$1");
const unquoted = (text: string): string => (onlyQuoted.test(text) ? inner(text) : text);

/**
 * Compiles a search. A field is `key`, `value`, `partition`, `offset`, `header.NAME`, or a path
 * into a JSON or CBOR value: `customer.city`, `items.0.price`, `"first name"`.
 */
export function matcherOf(search: string): SearchMatcher {
  const terms = [...search.matchAll(termShape)].map(termOf);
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

function termOf([whole, name, operator = "=", compared = ""]: RegExpMatchArray): Term {
  if (name === undefined) {
    return { word: folded(unquoted(whole)) };
  }
  const indexed = name.includes('"') ? name : name.replace(/\[(\d+)\]/g, ".$1").replace(/^\./, "");
  const path = indexed.replace(quotedParts, inner).normalize();
  const text = unquoted(compared).normalize();
  // The page shows numbers with commas.
  const digits = /^-?\d{1,3}(,\d{3})+(\.\d+)?$/.test(text) ? text.replaceAll(",", "") : text;
  return { word: folded(whole), comparison: { path, operator, text, number: decimalOf(digits) } };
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

function contains({ headers, key, value }: SearchedRecord, word: string): boolean {
  const isInText = (text: string): boolean => folded(text).includes(word);
  // Many JSON encoders escape letters outside ASCII, or slashes.
  const isInEscapes = (text: string): boolean =>
    text.includes("\\") &&
    (tokensOf(text) ?? []).some((token) => token.text.startsWith('"') && isInText(stringOf(token)));
  const isIn = (bytes: Uint8Array | null): boolean =>
    bytes !== null && textsOf(bytes).some((text) => isInText(text) || isInEscapes(text));
  return isIn(value) || isIn(key) || headers.some((each) => isInText(each.key) || isIn(each.value));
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
function orderOf(value: FieldValue, { number, operator, text }: Comparison): number | undefined {
  const isOrdering = /[<>]/.test(operator);
  // The string "007" differs from 7, but it is less than 10.
  const found = value.type === "number" || isOrdering ? decimalOf(value.text) : undefined;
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
