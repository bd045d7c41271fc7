// Splits CSV and TSV into rows of text (RFC 4180), and finds the separator of a CSV file.

import { isUtf8 } from "node:buffer";
import { CsvError, type Options, parse } from "csv-parse";
import { parse as parseSync } from "csv-parse/sync";
import { CliError } from "../../../cli-error.js";
import { exitCodes } from "../../../exit-codes.js";
import { peek } from "./input-encoding.js";
import { encodingError, isText, lineError } from "./input-line.js";
import { MAX_LINE_BYTES } from "./line-splitter.js";

export interface Row {
  /** The line on which the row begins. A quoted field may have line breaks. */
  readonly line: number;
  readonly fields: readonly string[];
  readonly separator: string;
}

const SEPARATORS = [",", ";", "\t", "|"];
const SAMPLE_ROWS = 20;
const SAMPLE_BYTES = 64 * 1024;
/** Excel takes the separator from such a first line. */
const SEPARATOR_LINE = /^"?sep=(.)"?(?:[\r\n]|$)/i;
/** Windows PowerShell's Export-Csv writes the objects' type above the header row. */
const TYPE_LINE = /^#TYPE [^\r\n]*(?:\r\n|\r|\n)/;
const LINE_BREAK = /\r\n|\r|\n/g;

/** Whether the first row has a space after every separator, as in `id, name, city`. */
function isSpaced(sample: string, separator: string): boolean {
  const [first = ""] = sample.trimStart().split(LINE_BREAK, 1);
  const [, ...others] = first.replace(/"[^"]*"/g, "").split(separator);
  return separator !== "\t" && others.length > 0 && others.every((field) => field.startsWith(" "));
}

const dialectOf = (sample: string, delimiter: string): Options => ({
  delimiter,
  ltrim: isSpaced(sample, delimiter),
  record_delimiter: ["\r\n", "\n", "\r"],
  relax_column_count: true,
  // Most programs that write TSV do not quote a field that has quotes inside.
  relax_quotes: delimiter === "\t",
  max_record_size: MAX_LINE_BYTES,
});

const isEmptyRow = (fields: readonly string[]): boolean =>
  fields.every((field) => field.trim() === "");

/** Returns the number of fields in each row of the sample, up to the first malformed one. */
function rowWidths(sample: string, separator: string): number[] {
  const widths: number[] = [];
  const count = (fields: string[]): undefined => {
    if (!isEmptyRow(fields)) {
      widths.push(fields.length);
    }
  };
  try {
    parseSync(sample, { ...dialectOf(sample, separator), relax_quotes: false, on_record: count });
  } catch {
    // The sample may end inside a quoted field, or the separator is another.
  }
  return widths;
}

/** Chooses the separator that gives all rows the same number of fields. @throws CliError for two */
function detectSeparator(sample: string): string {
  const candidates = SEPARATORS.map((separator) => ({
    separator,
    widths: rowWidths(sample, separator),
  })).filter(({ widths }) => widths.some((width) => width > 1));
  const even = candidates.filter(({ widths }) => new Set(widths).size === 1);
  if (even.length > 1) {
    const names = even.map(({ separator }) => JSON.stringify(separator)).join(" or ");
    throw new CliError(`Line 1: The separator can be ${names}.`, {
      exitCode: exitCodes.DATA,
      hint: "Name it with --separator.",
    });
  }
  // With the table's own separator, a title above it is refused before any row is sent.
  const belowTitle = candidates.find(
    ({ widths }) => widths[0] === 1 && new Set(widths.slice(1)).size === 1,
  );
  return (even[0] ?? belowTitle ?? candidates[0])?.separator ?? ",";
}

const isSampleWhole = (head: Buffer): boolean =>
  head.length >= SAMPLE_BYTES || head.toString("latin1").split("\n").length > SAMPLE_ROWS;

/** Yields the fields of each row, including the rows before a malformed one. @throws CsvError */
async function* parseRows(
  chunks: AsyncIterable<Buffer>,
  dialect: Options,
): AsyncGenerator<readonly Buffer[]> {
  // A stream that fails drops the rows in its buffer, so the rows are collected beside it.
  const rows: Buffer[][] = [];
  const collect = (fields: unknown): undefined => void rows.push(fields as Buffer[]);
  const parser = parse({ ...dialect, encoding: null, on_record: collect });
  // The callbacks of `write` and `end` get the same error.
  parser.on("error", () => {});
  async function* feed(chunk?: Buffer): AsyncGenerator<readonly Buffer[]> {
    const error = await new Promise<unknown>((resolve) =>
      chunk === undefined ? parser.end(resolve) : parser.write(chunk, resolve),
    );
    yield* rows.splice(0);
    if (error) {
      throw error;
    }
  }
  for await (const chunk of chunks) {
    yield* feed(chunk);
  }
  yield* feed();
}

function syntaxError(line: number, { code }: CsvError): CliError {
  if (code === "CSV_MAX_RECORD_SIZE") {
    return lineError(line, `The row is longer than ${MAX_LINE_BYTES} bytes.`);
  }
  return lineError(
    line,
    code === "CSV_QUOTE_NOT_CLOSED"
      ? "A quoted field has no closing quote."
      : "A quote stands inside a field.",
    'A quoted field begins right after the separator, and writes a quote as "".',
  );
}

/**
 * Yields the rows that are not empty.
 * @param given the separator; undefined: the first rows decide
 */
export async function* readRows(
  chunks: AsyncIterable<Buffer>,
  given: string | undefined,
): AsyncGenerator<Row> {
  const { head, all } = await peek(
    chunks,
    given === undefined ? isSampleWhole : (start) => start.includes("\n") || isSampleWhole(start),
  );
  const start = head.subarray(0, SAMPLE_BYTES).toString();
  // The last line of a long sample may be cut.
  const sample = isSampleWhole(head) ? start.slice(0, start.lastIndexOf("\n") + 1) || start : start;
  const declared = SEPARATOR_LINE.exec(sample)?.[1];
  const table = sample.replace(TYPE_LINE, "");
  const hasPreamble = declared !== undefined || table !== sample;
  const separator = given ?? declared ?? detectSeparator(table);
  const dialect = dialectOf(table, separator);
  let line = 1;
  // UTF-16 shows its NUL bytes in the first row. Later ones are data, such as a field's padding.
  let isReadable = isText;
  try {
    for await (const bytes of parseRows(all, dialect)) {
      if (!bytes.every((field) => isReadable(field))) {
        throw encodingError(line);
      }
      const fields = bytes.map((field) => Buffer.from(field).toString());
      if (!isEmptyRow(fields) && (line > 1 || !hasPreamble)) {
        isReadable = isUtf8;
        yield { line, fields, separator };
      }
      line += 1 + (fields.join(",").match(LINE_BREAK)?.length ?? 0);
    }
  } catch (error) {
    throw error instanceof CsvError ? syntaxError(line, error) : error;
  }
}
