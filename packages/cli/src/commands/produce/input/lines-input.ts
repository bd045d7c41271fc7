// The default input of `produce`: each line is a record. Input that looks like another format is
// refused or noted, unless the user has asked for lines.

import { isUtf8 } from "node:buffer";
import { quoteInput } from "@millrace/client-core";
import type { RecordPart, ValueShape } from "@millrace/client-schemas";
import { counted } from "@millrace/runtime";
import { CliError } from "../../../cli-error.js";
import { encodingError, type InputRecord, isText, lineError, type Note } from "./input-line.js";
import { fieldOf } from "./json-field.js";
import { type LineRecordOptions, lineToRecord } from "./line-record.js";
import { splitLines } from "./line-splitter.js";

export interface LinesOptions extends LineRecordOptions {
  readonly delimiter?: string | undefined;
  readonly encoding?: string | undefined;
  readonly file?: string | undefined;
  /** The field that has the key of each line, which is JSON. */
  readonly keyField?: string | undefined;
  /** Set if the user has named the format. */
  readonly inputFormat?: string | undefined;
  /** The types that the topic's schemas expect. */
  readonly shapes?: Partial<Record<RecordPart, ValueShape>> | undefined;
}

const QUOTE = 0x22;
const CSV_SEPARATORS = [",", ";", "\t"];
const CSV_HINT =
  "Replace --key-separator by --input-format csv --key-column 1, or add --input-format lines to split the lines as they are.";
const JSON_START = /^\s*(\[\s*\{|[[{]\s*$)/;
const RECORD_LINE = /^\{"topic":"[^"]*","partition":\d+,"offset":\d+,"timestamp":/;

export const isBlank = (line: Uint8Array): boolean =>
  line.every((byte) => byte === 0x20 || byte === 0x09 || byte === 0x0d);

/** Whether a line is text with the line ends of classic Mac OS, which Excel can still write. */
const hasOnlyCarriageReturns = (text: string): boolean =>
  text.trim().includes("\r") && !/\p{Cc}/u.test(text.replace(/[\t\r]/g, ""));

export function noteRecordLines(start: string, note: Note): void {
  if (RECORD_LINE.test(start)) {
    note(
      "the input looks like the output of `consume --json`, and each line becomes a value. --input-format records restores its keys, values and headers.",
    );
  }
}

/** @throws CliError when the first line shows that the input is not split as the user expects */
function checkFirstLine(
  line: Buffer,
  hasLineFeed: boolean,
  options: LinesOptions,
  note: Note,
): void {
  const text = isUtf8(line) ? line.toString() : "";
  noteRecordLines(text, note);
  if (JSON_START.test(text)) {
    note(
      "the input looks like a JSON document, and each of its lines becomes a record. --input-format json makes a record of each item or object.",
    );
  }
  if (options.delimiter === undefined && hasOnlyCarriageReturns(text)) {
    const hint =
      "Add --delimiter '\\r' if they end the lines, or --input-format lines to keep them.";
    if (!hasLineFeed) {
      throw lineError(1, "The line has carriage returns inside.", hint);
    }
    // Progress bars leave carriage returns inside the lines of a log.
    note(`line 1 is sent with the carriage returns inside it. ${hint}`);
  }
  const { keySeparator = "" } = options;
  const [key = ""] = line.toString().split(keySeparator || "\n", 1);
  const other = [";", "\t"].find((each) => each !== keySeparator && key.includes(each));
  if (keySeparator === "," && (other !== undefined || text === "sep=,")) {
    const separator = JSON.stringify(other ?? ",");
    throw lineError(1, `The input looks like CSV with the separator ${separator}.`, CSV_HINT);
  }
}

/** Whether the record has CSV's quotes. JSON has quotes too, as in `"id",{...}` or `id,"text"`. */
function hasCsvQuotes({ key, value }: InputRecord["record"], options: LinesOptions): boolean {
  if (value?.[0] === QUOTE && /\.[ct]sv$/i.test(options.file ?? "")) {
    return true;
  }
  if (key?.[0] !== QUOTE) {
    return false;
  }
  const isJsonValue = value?.[0] === 0x7b || value?.[0] === 0x5b;
  return key.at(-1) !== QUOTE || !isJsonValue;
}

/** Counts the lines that are stored as they are, though the user may not expect that. */
class Oddities {
  readonly #found = new Map<string, { count: number; readonly firstLine: number }>();

  count({ line, record }: InputRecord, bytes: Buffer, options: LinesOptions): void {
    const { delimiter, encoding, inputFormat, keySeparator } = options;
    if (options.shapes?.value !== undefined && isBlank(bytes)) {
      // The encoder skips and reports such a line.
      return;
    }
    if (options.keyField !== undefined && isBlank(bytes)) {
      this.#add("blank and skipped", line);
    } else if (bytes.length === 0) {
      this.#add("empty", line);
    } else if (keySeparator !== undefined && record.key === null) {
      this.#add("without the key separator, sent without a key", line);
    }
    if (keySeparator === "," && inputFormat === undefined && record.value?.[0] === QUOTE) {
      this.#add(
        "with a quoted value, sent with the quotes (--input-format csv removes them)",
        line,
      );
    }
    if (encoding === undefined && delimiter === undefined && !isText(bytes)) {
      this.#add("not in UTF-8, sent as bytes (--encoding converts text)", line);
    }
  }

  report(note: Note): void {
    for (const [what, { count, firstLine }] of this.#found) {
      note(`${counted(count, "line")} ${what}; the first is line ${firstLine}.`);
    }
  }

  #add(what: string, firstLine: number): void {
    const found = this.#found.get(what) ?? { count: 0, firstLine };
    found.count += 1;
    this.#found.set(what, found);
  }
}

/** Adds the line's number to an error of `read`. */
function onLine<Value>(line: number, read: () => Value): Value {
  try {
    return read();
  } catch (error) {
    throw error instanceof CliError ? lineError(line, error.message, error.hint) : error;
  }
}

/** @throws CliError */
function withKeyField({ line, record }: InputRecord, field: string): InputRecord {
  const json = Buffer.from(record.value ?? []);
  if (!isText(json)) {
    throw encodingError(line);
  }
  const { hint, text } = fieldOf(json.toString(), field.split("."));
  if (text === undefined) {
    throw lineError(line, `The line has no usable field ${quoteInput(field)} for its key.`, hint);
  }
  return { line, record: { ...record, key: Buffer.from(text) } };
}

export async function* readLines(
  chunks: AsyncIterable<Buffer>,
  options: LinesOptions,
  note: Note,
): AsyncGenerator<InputRecord> {
  const { delimiter, encoding, inputFormat, keyField, keySeparator = "", nullValue } = options;
  const toRecord = lineToRecord(options);
  const isGuessed = inputFormat === undefined && encoding !== "binary";
  const mayBeCsv = isGuessed && CSV_SEPARATORS.includes(keySeparator);
  const keepsBlank = delimiter !== undefined || encoding === "binary" || nullValue === "";
  const oddities = new Oddities();
  let line = 0;
  let hasLineFeed = false;
  async function* watchedChunks(): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      hasLineFeed ||= chunk.includes("\n");
      yield chunk;
    }
  }
  const nextInputs = (bytes: Buffer): InputRecord[] => {
    line += 1;
    if (line === 1 && isGuessed) {
      checkFirstLine(bytes, hasLineFeed, options, note);
    }
    const input = { line, record: onLine(line, () => toRecord(bytes)) };
    if (mayBeCsv && hasCsvQuotes(input.record, options)) {
      throw lineError(line, "The line has a quoted field, as in CSV.", CSV_HINT);
    }
    oddities.count(input, bytes, options);
    if (keyField === undefined) {
      return [input];
    }
    if (!isBlank(bytes)) {
      return [withKeyField(input, keyField)];
    }
    // With a schema, the encoder skips and reports a blank line.
    return options.shapes?.value === undefined ? [] : [input];
  };
  // Blank lines are held back until another line follows them.
  const held: Buffer[] = [];
  try {
    for await (const bytes of splitLines(watchedChunks(), { delimiter })) {
      if (!keepsBlank && isBlank(bytes)) {
        held.push(bytes);
        continue;
      }
      if (held.length > 0) {
        yield* held.splice(0).flatMap(nextInputs);
      }
      for (const input of nextInputs(bytes)) {
        yield input;
      }
    }
    if (line === 0 && held.length === 1) {
      // `echo | millrace produce` asks for one empty record.
      yield* held.flatMap(nextInputs);
    } else if (held.length > 0) {
      note(
        `skipped ${counted(held.length, "blank line")} at the end; --delimiter '\\n' keeps them.`,
      );
    }
  } finally {
    oddities.report(note);
  }
}
