// Values as people type them on a command line: counts, sizes, durations, positions, key=value.
// Pure; a value that cannot be one throws commander's InvalidArgumentError, which becomes a usage
// error naming the option.

import {
  type ImpliedDay,
  InputError,
  isBareNumber,
  momentAssumption,
  parseDuration,
  parseMoment,
  parseOffsetOrPosition,
  parseCount as parseSharedCount,
  parseStartPosition as parseSharedPosition,
  type StartPosition,
  sizePerSecond,
  tryParseDuration,
  tryParseSize,
} from "@millrace/client-core";
import { InvalidArgumentError } from "commander";
import { assuming } from "./assumptions.js";

/** 0 or more: `250000`, `250_000`, `250k`. */
export function parseCount(text: string): number {
  return asArgument(() => parseSharedCount(text));
}

/** 1 or more. */
export function parsePositiveCount(text: string): number {
  const count = parseCount(text);
  if (count < 1) {
    throw new InvalidArgumentError("Expected 1 or more.");
  }
  return count;
}

function sizeAssumption(text: string): string | undefined {
  const size = tryParseSize(text);
  return (
    size?.clearUnit &&
    `${text} can count in 1000s or 1024s, and means ${size.bytes} bytes. The unit ${size.clearUnit} leaves no doubt.`
  );
}

/** Bytes: `1024`, `64k` and `64KiB` (1024s), `64kB` (1000s). */
export const parseBytes = assuming(sizeAssumption, (text: string): number => {
  const size = asArgument(() => tryParseSize(text));
  if (size === undefined) {
    throw new InvalidArgumentError("Expected a size such as 1024, 64KiB or 1MiB.");
  }
  return size.bytes;
});

/** Bytes per second: `50MiB`, `50 MiB/s`. */
export const parseBandwidth = assuming(
  (text) => sizeAssumption(sizePerSecond(text)),
  (text: string): number => parseBytes(sizePerSecond(text)),
);

/** Runs a shared parser, and reports its refusal as that of an option's value. */
export function asArgument<Value>(parse: () => Value): Value {
  try {
    return parse();
  } catch (error) {
    throw error instanceof InputError ? new InvalidArgumentError(error.message) : error;
  }
}

/** For an option that names its unit, as `--linger <ms>` does: `250`, `250ms`, `10s`. */
export function parseMilliseconds(text: string): number {
  return asArgument(() => parseDuration(text));
}

function unitAssumption(text: string): string | undefined {
  const milliseconds = parseDuration(text);
  return isBareNumber(text) && milliseconds > 0
    ? `${text} has no unit, so it means ${milliseconds} milliseconds. Write ${text}s for seconds.`
    : undefined;
}

/** Milliseconds: `250ms`, `10s`, `1h30m`, `7d`, and with a note `250`. */
export const parseDurationMs = assuming(unitAssumption, parseMilliseconds);

/** Seconds, fractions allowed: `10`, `2.5`, `500ms`, `1m`. */
export function parseSeconds(text: string): number {
  const milliseconds = asArgument(() => parseDuration(text, 1000));
  if (milliseconds <= 0) {
    throw new InvalidArgumentError("Expected more than 0.");
  }
  return milliseconds / 1000;
}

export function parsePartition(text: string): number {
  if (!/^\d{1,9}$/.test(text)) {
    throw new InvalidArgumentError("Expected a partition number: 0, 1, 2, ...");
  }
  return Number(text);
}

export type Acks = 0 | 1 | "all";

export function parseAcks(text: string): Acks {
  switch (text) {
    case "0":
      return 0;
    case "1":
      return 1;
    case "all":
    case "-1":
      return "all";
    default:
      throw new InvalidArgumentError("Expected 0, 1 or all.");
  }
}

/** For a filter, whose empty value is most likely an unset variable of the shell. */
export function parseNotEmpty(text: string): string {
  if (text === "") {
    throw new InvalidArgumentError("Expected a value that is not empty.");
  }
  return text;
}

export const collectNotEmpty = (text: string, previous: readonly string[] = []): string[] => [
  ...previous,
  parseNotEmpty(text),
];

/** Collects repeated `key=value` options into one object. */
export function collectKeyValue(
  text: string,
  previous: Readonly<Record<string, string>> = {},
): Record<string, string> {
  const separator = text.indexOf("=");
  if (separator < 1) {
    throw new InvalidArgumentError("Expected KEY=VALUE, such as retention.ms=86400000.");
  }
  return { ...previous, [text.slice(0, separator).trim()]: text.slice(separator + 1) };
}

export type { StartPosition };

/** `earliest`, `latest`, `offset:42`, `last:10`, `10m` (back from now), a date, or a Unix time. */
export function parseStartPosition(text: string, nowMs: number = Date.now()): StartPosition {
  return asArgument(() => parseSharedPosition(text, nowMs));
}

const dayAssumption =
  (implied: ImpliedDay) =>
  (text: string): string | undefined =>
    momentAssumption(text, Date.now(), implied);

/** `parseStartPosition` for an option. Commander's second argument is the previous value. */
export const parseFrom = assuming(dayAssumption("today"), (text: string) =>
  parseStartPosition(text),
);

/** As `parseFrom`, where a bare number is an offset. An offset is returned as a number. */
export const parseBefore = assuming(dayAssumption("today"), (text: string): Before => {
  const position = asArgument(() => parseOffsetOrPosition(text, Date.now()));
  return typeof position === "object" && "offset" in position ? position.offset : position;
});

export type Before = number | Exclude<StartPosition, { readonly offset: number }>;

/** The end of a range. A time of day is on the same day as in `parseFrom`. */
export const parseUntil = assuming(dayAssumption("today"), (text: string): number =>
  asArgument(() => parseMoment(text, Date.now())),
);

/** A moment in the past. A time of day means its last occurrence. */
export const parsePastMoment = assuming(dayAssumption("last"), (text: string): number =>
  asArgument(() => parseMoment(text, Date.now(), "last")),
);

/** More than any topic has. */
const PARTITIONS_MAX = 100_000;

/** `0`, `0,2,5` and `0,2,5-7`; ascending, each once. Repeated options add up. */
export function parsePartitions(text: string, previous: readonly number[] = []): number[] {
  const partitions = new Set(previous);
  for (const part of text.split(",")) {
    const match = /^\s*(\d{1,9})(?:-(\d{1,9}))?\s*$/.exec(part);
    const first = Number(match?.[1] ?? Number.NaN);
    const last = Number(match?.[2] ?? first);
    if (match === null || last < first || last - first >= PARTITIONS_MAX) {
      throw new InvalidArgumentError("Expected partition numbers: 0, or 0,2,5-7.");
    }
    for (let partition = first; partition <= last; partition += 1) {
      partitions.add(partition);
    }
  }
  return [...partitions].sort((left, right) => left - right);
}

export interface ParsedHeader {
  readonly key: string;
  /** null: the header is there without a value. */
  readonly value: string | null;
}

/**
 * `name: value` as in HTTP. `name:value` counts only without `=`, since a name may have a colon.
 */
const HTTP_HEADER = /^\s*([^\s=,:\\]+):(?:\s+|(?=[^=]*$))(.*)$/s;

/**
 * Whether an item after a comma looks like the rest of the previous value, as in
 * `a=text/html,text/xml`.
 */
const isRestOfValue = (name: string, hasValue: boolean): boolean =>
  hasValue ? name.includes(";") : !/^[\w.-]+$/.test(name);

/**
 * `a=b,c=d`, or one `name: value`. A backslash escapes a `,`, `=` or backslash, and else stays. A
 * name without `=` has no value.
 * @returns undefined when it cannot be that
 */
export function tryParseHeaders(text: string): ParsedHeader[] | undefined {
  const [, name, value] = HTTP_HEADER.exec(text) ?? [];
  if (name !== undefined && value !== undefined) {
    return [{ key: name, value }];
  }
  const headers: ParsedHeader[] = [];
  for (const [pair] of text.matchAll(/(?:\\.?|[^,\\])+/gs)) {
    const at = /^(?:\\.?|[^=\\])*/s.exec(pair)?.[0].length ?? 0;
    const plain = (part: string): string => part.replace(/\\([,=\\])/g, "$1");
    const key = plain(pair.slice(0, at));
    const hasValue = at < pair.length;
    const followsValue = typeof headers.at(-1)?.value === "string";
    if (key.trim() === "" || (followsValue && isRestOfValue(key, hasValue))) {
      return undefined;
    }
    headers.push({ key: key.trim(), value: hasValue ? plain(pair.slice(at + 1)) : null });
  }
  return headers.length === 0 ? undefined : headers;
}

/** Repeated options add up: a record may carry a name more than once. */
export function parseHeaders(text: string, previous: readonly ParsedHeader[] = []): ParsedHeader[] {
  const headers = tryParseHeaders(text);
  if (headers === undefined) {
    throw new InvalidArgumentError(
      "Expected NAME=VALUE pairs (source=shop,trace=42) or one 'NAME: VALUE'. In a pair, write a comma as \\,",
    );
  }
  return [...previous, ...headers];
}

/** A separator as typed: `\t` and friends mean the character. */
export function parseSeparator(text: string): string {
  const separator = unescapeText(text);
  if (separator === "") {
    throw new InvalidArgumentError("Expected at least one character.");
  }
  return separator;
}

/** Replaces `\n`, `\r`, `\t`, `\0`, `\e` and `\\` by what they mean; anything else stays. */
export function unescapeText(text: string): string {
  const meanings: Readonly<Record<string, string>> = {
    n: "\n",
    r: "\r",
    t: "\t",
    "0": "\0",
    e: "\u001b",
    "\\": "\\",
  };
  return text.replace(/\\([nrt0e\\])/g, (_, letter: string) => meanings[letter] ?? letter);
}

/** A moment of delivery. A time of day means its next occurrence. */
export const parseDeliverAt = assuming(dayAssumption("next"), (text: string): number => {
  // `parseMoment` reads a duration as a time in the past, which no user means here.
  if (asArgument(() => tryParseDuration(text)) !== undefined) {
    throw new InvalidArgumentError(
      `Expected a date or a Unix time; write --delay ${text} for a duration.`,
    );
  }
  return asArgument(() => parseMoment(text, Date.now(), "next"));
});
