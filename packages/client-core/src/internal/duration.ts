// Durations as users type them: `250ms`, `1.5h`, `1h30m`, `90 min`, `PT1H30M`.

import { InputError, quoteInput } from "./input-error.js";

const SECOND = 1_000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const WEEK = 7 * DAY;

const units: readonly (readonly [RegExp, number])[] = [
  [/^(?:ms|msecs?|millis|milliseconds?)$/i, 1],
  [/^(?:s|secs?|seconds?)$/i, SECOND],
  [/^(?:m|mins?|minutes?)$/i, MINUTE],
  [/^(?:h|hrs?|hours?)$/i, HOUR],
  [/^(?:d|days?)$/i, DAY],
  [/^(?:w|wks?|weeks?)$/i, WEEK],
];
const CALENDAR_UNIT = /^(?:mo|months?|y|yrs?|years?)$/i;

/** No duration or time is longer. The limit also bounds the work of the regular expressions. */
export const TIME_TEXT_LENGTH_MAX = 100;

const AMOUNT = String.raw`\d[\d_]*(?:\.\d+)?`;
const BARE_NUMBER = new RegExp(`^${AMOUNT}$`);
const TERM = new RegExp(String.raw`(${AMOUNT})\s*([a-z]+)\s*`, "gi");
const ISO_DURATION =
  /^P(?:(\d+)W)?(?:(\d+)D)?(?:T(?=\d)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/i;

const amountOf = (digits: string): number => Number(digits.replaceAll("_", ""));

function unitMs(amount: string, unit: string): number | undefined {
  if (unit === "M") {
    throw new InputError(
      "ambiguous",
      `"${amount}M" can mean minutes or months. Write ${amount}m for minutes, or days such as 30d.`,
    );
  }
  if (CALENDAR_UNIT.test(unit)) {
    throw new InputError(
      "ambiguous",
      "Months and years differ in length. Write days, such as 30d or 365d.",
    );
  }
  return units.find(([names]) => names.test(unit))?.[1];
}

/** Adds up terms with descending units. Returns undefined for any other text. */
function sumOfTerms(text: string): number | undefined {
  if (text === "" || text.replace(TERM, "") !== "") {
    return undefined;
  }
  let totalMs = 0;
  let previousFactor = Number.POSITIVE_INFINITY;
  for (const [, amount = "", unit = ""] of text.matchAll(TERM)) {
    const factor = unitMs(amount, unit);
    if (factor === undefined || factor >= previousFactor) {
      return undefined;
    }
    totalMs += amountOf(amount) * factor;
    previousFactor = factor;
  }
  return totalMs;
}

function sumOfIsoTerms(text: string): number | undefined {
  const amounts = /\d/.test(text) ? ISO_DURATION.exec(text)?.slice(1) : undefined;
  return (
    amounts &&
    [WEEK, DAY, HOUR, MINUTE, SECOND].reduce(
      (totalMs, factor, index) => totalMs + Number(amounts[index] ?? 0) * factor,
      0,
    )
  );
}

function wholeMilliseconds(text: string, milliseconds: number): number {
  const rounded = Math.round(milliseconds);
  if (!Number.isSafeInteger(rounded)) {
    throw new InputError("impossible", `The duration ${quoteInput(text)} is too long.`);
  }
  return rounded;
}

/**
 * Returns the milliseconds of a duration with units, or undefined if the text is something else.
 * @throws InputError for months and years
 */
export function tryParseDuration(text: string): number | undefined {
  const trimmed = text.trim();
  if (trimmed.length > TIME_TEXT_LENGTH_MAX) {
    return undefined;
  }
  const milliseconds = sumOfIsoTerms(trimmed) ?? sumOfTerms(trimmed);
  return milliseconds === undefined ? undefined : wholeMilliseconds(text, milliseconds);
}

/** Returns whether the text is a number without a unit. */
export const isBareNumber = (text: string): boolean => BARE_NUMBER.test(text.trim());

/**
 * Returns the milliseconds of a duration.
 * @param bareUnitMs the unit of a number that has none
 * @throws InputError
 */
export function parseDuration(text: string, bareUnitMs = 1): number {
  const milliseconds = isBareNumber(text)
    ? wholeMilliseconds(text, amountOf(text) * bareUnitMs)
    : tryParseDuration(text);
  if (milliseconds === undefined) {
    throw new InputError(
      "malformed",
      `Expected a duration such as 500ms, 10s, 1.5h, 1h30m or 7d, got ${quoteInput(text)}.`,
    );
  }
  return milliseconds;
}
