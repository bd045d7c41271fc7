// Converts the text of a CSV field to the JSON that the topic's schema expects there.

import { quoteInput } from "@millrace/client-core";
import type { ValueForm, ValueKind, ValueShape } from "@millrace/client-schemas";
import { CliError } from "../../../cli-error.js";
import { exitCodes } from "../../../exit-codes.js";

export interface NumberStyle {
  /** The user's choice. Without it, a number that has two readings is refused. */
  readonly decimalMark: "." | "," | undefined;
  /** The file's separator. A file with semicolons often has points between thousands. */
  readonly separator: string;
}

/** A text takes the first of these that fits it. Text stays text wherever the schema allows that. */
const PREFERENCE = ["string", "integer", "number", "boolean", "array", "object", "symbol"] as const;
const descriptions: Partial<Record<ValueKind, string>> = {
  integer: "an integer",
  number: "a number",
  boolean: "true or false",
  array: "a JSON array",
  object: "a JSON object",
};
const NUMBER = /^([+-]?)(?=\.?\d)0*(\d*)(?:\.(\d*))?(e[+-]?\d+)?$/i;
/** An integer part whose thousands are set apart by a mark, a space or an apostrophe. */
const GROUPED = /^[+-]?[1-9]\d{0,2}([.,'\u2019\s])\d{3}(?:\1\d{3})*(?!\d)/;

const invalid = (problem: string, hint?: string): CliError =>
  new CliError(problem, { exitCode: exitCodes.DATA, hint });

/** Returns the text without grouping, and with a point as its decimal mark. */
function withPoint(text: string, kind: ValueKind, { decimalMark, separator }: NumberStyle): string {
  const [grouped = "", mark = ""] = GROUPED.exec(text) ?? [];
  const isSingleMark = grouped === text && /^[^.,]+[.,]\d{3}$/.test(text);
  if (isSingleMark && decimalMark === undefined) {
    if (mark === "." && separator !== ";" && kind === "number") {
      return text;
    }
    throw invalid(
      `${quoteInput(text)} can have a decimal mark or a thousands separator`,
      "Add --decimal-mark . or --decimal-mark , to choose.",
    );
  }
  const hasGroups = grouped !== "" && mark !== decimalMark;
  const rest = hasGroups ? text.slice(grouped.length) : text;
  const hasOtherMark = rest.includes(decimalMark === "," ? "." : ",") && decimalMark !== undefined;
  if (hasOtherMark || (hasGroups && rest.includes(mark))) {
    return "";
  }
  return (hasGroups ? grouped.replaceAll(mark, "") : "") + rest.replace(",", ".");
}

/** Keeps all digits, so that a 64-bit integer stays exact. */
function numberOf(text: string, kind: ValueKind, style: NumberStyle): string | undefined {
  const plain = withPoint(text.replace(/^\u2212/, "-"), kind, style);
  const [match, sign, whole, fraction = "", exponent = ""] = NUMBER.exec(plain) ?? [];
  if (match === undefined) {
    return kind === "number" && /^(NaN|-?Infinity)$/.test(text) ? `"${text}"` : undefined;
  }
  const integer = `${sign === "-" ? sign : ""}${whole || "0"}`;
  if (kind === "integer") {
    // pandas writes 12.0 in a column with gaps. A spreadsheet's 1.2E+15 has lost its digits.
    return /^0*$/.test(fraction + exponent) ? integer : undefined;
  }
  return `${integer}${fraction && `.${fraction}`}${exponent}`;
}

/** Returns the kind of a JSON text; undefined if the text is not JSON. */
function kindOfJson(text: string): string | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return value === null ? "null" : Array.isArray(value) ? "array" : typeof value;
  } catch {
    return undefined;
  }
}

function convert(text: string, kind: ValueKind, style: NumberStyle): string | undefined {
  const trimmed = text.trim();
  switch (kind) {
    case "string":
    case "symbol":
      return JSON.stringify(text);
    case "integer":
    case "number":
      return numberOf(trimmed, kind, style);
    case "boolean":
      return /^(true|yes|1)$/i.test(trimmed)
        ? "true"
        : /^(false|no|0)$/i.test(trimmed)
          ? "false"
          : undefined;
    default:
      return kindOfJson(trimmed) === kind ? trimmed : undefined;
  }
}

function formJson(text: string, form: ValueForm, style: NumberStyle): string | undefined {
  const json = form.time?.countOf(text.trim())?.toString() ?? convert(text, form.kind, style);
  if (json === undefined || !form.isDecimal) {
    return json;
  }
  // A spreadsheet's 1.2E+15 has lost its digits, whereas libraries write small decimals as 1E-8.
  return /^[-\d.]+(e-\d+)?$/i.test(json) ? `"${json}"` : undefined;
}

/**
 * Returns the JSON of a field. An empty field that cannot be a string is null if the schema allows
 * that, and otherwise undefined.
 * @param shape undefined if the schema says nothing about the field, which then stays text
 * @throws CliError if the text fits none of the types
 */
export function fieldJson(
  text: string,
  shape: ValueShape | undefined,
  style: NumberStyle,
): string | undefined {
  const { forms = [{ kind: "string" }] } = shape ?? {};
  const has = (wanted: ValueKind): boolean => forms.some(({ kind }) => kind === wanted);
  if (text.trim() === "" && !has("string")) {
    return has("null") ? "null" : undefined;
  }
  // An untagged number includes the integers.
  const candidates = PREFERENCE.flatMap((kind) =>
    forms.filter((form) => form.kind === kind),
  ).filter(
    ({ kind, tag, time }) => kind !== "integer" || (tag ?? time) !== undefined || !has("number"),
  );
  for (const form of candidates) {
    const { tag } = form;
    const json = formJson(text, form, style);
    if (json !== undefined) {
      return tag === undefined ? json : `{${JSON.stringify(tag)}:${json}}`;
    }
  }
  const expected = new Set(
    candidates.map(({ isDecimal, kind, time }) =>
      isDecimal ? "a decimal with all its digits" : (time?.expected ?? descriptions[kind]),
    ),
  );
  throw invalid(
    `${quoteInput(text)} is not ${[...expected].join(" or ") || "empty"}, which the topic's schema expects`,
    "Correct the field, or leave it empty if it has no value.",
  );
}

/** Returns the JSON of a field that is a whole key or value, and may be JSON already. */
export function wholeFieldJson(text: string, shape: ValueShape, style: NumberStyle): string {
  const given = kindOfJson(text);
  const kinds = new Set<string>(
    shape.forms.map(({ kind, tag }) => (tag === undefined ? kind : "object")),
  );
  const fits =
    given === "number"
      ? style.decimalMark === undefined &&
        (kinds.has("number") || (kinds.has("integer") && !text.includes(".")))
      : given === "string" || kinds.has(given ?? "");
  return fits ? text : (fieldJson(text, shape, style) ?? text);
}
