// `produce --input-format csv` and `tsv`: each row is a record. Fields stay text.

import { quoteInput } from "@millrace/client-core/internal";
import { counted } from "../../terminal/numbers.js";
import { type Row, readRows } from "./csv-rows.js";
import { type InputRecord, lineError, type Note } from "./input-line.js";
import { encodeHeaders, type LineRecordOptions } from "./line-record.js";

export interface CsvOptions extends LineRecordOptions {
  readonly separator?: string | undefined;
  readonly headerRow?: boolean | undefined;
  /** A name from the header row, or a number from 1. */
  readonly keyColumn?: string | undefined;
  readonly valueColumn?: string | undefined;
}

/** The columns, as the first row shows them. */
interface Layout {
  readonly first: Row;
  /** Undefined without a header row. */
  readonly names: readonly string[] | undefined;
  readonly keyIndex: number | undefined;
  readonly valueIndex: number | undefined;
}

const TITLE_HINT = "Remove any title above the table. --separator names another separator.";

const isName = (column: string | undefined): boolean =>
  column !== undefined && !/^\d+$/.test(column);

function namesIn({ fields, line }: Row): string[] {
  const names = fields.map((field) => field.trim());
  const seen = new Set<string>();
  for (const name of names) {
    if (name !== "" && seen.has(name)) {
      throw lineError(line, `Two columns are named ${quoteInput(name)}.`, "Rename one of them.");
    }
    seen.add(name);
  }
  return names;
}

/** Finds the exact name, else the only one that differs in letter case. Returns -1 for none. */
function indexOfName(names: readonly string[], wanted: string): number {
  const [alike, other] = names.filter((name) => name.toLowerCase() === wanted.toLowerCase());
  return names.indexOf(other === undefined ? (alike ?? wanted) : wanted);
}

function layoutOf(first: Row, { headerRow, keyColumn, valueColumn }: CsvOptions): Layout {
  const hasHeader = headerRow === true || isName(keyColumn) || isName(valueColumn);
  const names = hasHeader ? namesIn(first) : undefined;
  const indexOf = (column: string | undefined): number | undefined => {
    if (column === undefined) {
      return undefined;
    }
    const index = isName(column) ? indexOfName(names ?? [], column) : Number(column) - 1;
    if (index < 0 || index >= first.fields.length) {
      const found = names?.map(quoteInput).join(", ") ?? `1 to ${first.fields.length}`;
      const problem = `There is no column ${quoteInput(column)}. The columns are ${found}.`;
      throw lineError(first.line, problem, TITLE_HINT);
    }
    return index;
  };
  return { first, names, keyIndex: indexOf(keyColumn), valueIndex: indexOf(valueColumn) };
}

/** Writes the members in the order of the columns, which an object would not keep for all names. */
function objectOf({ fields, line }: Row, names: readonly string[]): string {
  const members = fields.flatMap((field, index) => {
    const name = names[index] ?? "";
    // R and pandas leave their index column unnamed. Spreadsheets add empty columns at the end.
    if (name !== "" || (index === 0 && field !== "")) {
      return `${JSON.stringify(name)}:${JSON.stringify(field)}`;
    }
    if (field !== "") {
      throw lineError(line, `Column ${index + 1} has no name in the header row.`, TITLE_HINT);
    }
    return [];
  });
  return `{${members.join(",")}}`;
}

function valueIn(row: Row, { keyIndex, names, valueIndex }: Layout): string {
  if (valueIndex !== undefined) {
    return row.fields[valueIndex] ?? "";
  }
  if (names !== undefined) {
    return objectOf(row, names);
  }
  const others = row.fields.filter((_, index) => index !== keyIndex);
  return others.length > 1 ? JSON.stringify(others) : (others[0] ?? "");
}

function checkWidth({ fields, line }: Row, { first }: Layout): void {
  if (fields.length !== first.fields.length) {
    throw lineError(
      line,
      `The row has ${counted(fields.length, "field")}, but line ${first.line} has ${first.fields.length}.`,
      `Quote a field that has the separator inside. ${TITLE_HINT}`,
    );
  }
}

/** A header row has only names, whereas the row below it has a number or a date. */
const looksLikeHeader = (first: Row, second: Row): boolean =>
  first.fields.every((field) => /^[\p{L}_][\p{L}\d_ .()-]*$/u.test(field)) &&
  second.fields.some((field) => /^-?\d/.test(field));

/** Files that were joined keep their header rows. `trim` also removes their byte-order marks. */
const repeatsHeader = ({ fields }: Row, names: readonly string[]): boolean =>
  fields.every((field, index) => field.trim() === names[index]);

/** In TSV that was written without quoting, a quote at a field's start swallows the next rows. */
const spansRows = (field: string): boolean => field.includes("\n") && field.includes("\t");

/** Returns why a valid row may not be what the user expects. */
function oddityOf(row: Row, { names }: Layout, { separator }: CsvOptions): string | undefined {
  if (names !== undefined && repeatsHeader(row, names)) {
    return "repeats the header row, and is sent as a record.";
  }
  return separator === "\t" && row.fields.some(spansRows)
    ? "has a quote that joins it with the next lines, which are sent as one record."
    : undefined;
}

export async function* readCsv(
  chunks: AsyncIterable<Buffer>,
  options: CsvOptions,
  note: Note,
): AsyncGenerator<InputRecord> {
  const { nullValue, partition, topic } = options;
  const headers = encodeHeaders(options.headers ?? []);
  let layout: Layout | undefined;
  let rowCount = 0;
  const noted = new Set<string>();
  for await (const row of readRows(chunks, options.separator)) {
    rowCount += 1;
    layout ??= layoutOf(row, options);
    const { first, keyIndex, names } = layout;
    if (rowCount === 1 && names !== undefined) {
      continue;
    }
    checkWidth(row, layout);
    if (rowCount === 2 && names === undefined && looksLikeHeader(first, row)) {
      note(`line ${first.line} is sent as a record; if it names the columns, add --header-row.`);
    }
    const oddity = oddityOf(row, layout, options);
    if (oddity !== undefined && !noted.has(oddity)) {
      noted.add(oddity);
      note(`line ${row.line} ${oddity}`);
    }
    const keyText = keyIndex === undefined ? "" : (row.fields[keyIndex] ?? "");
    const valueText = valueIn(row, layout);
    const key = keyText === "" ? null : Buffer.from(keyText);
    const value = valueText === nullValue ? null : Buffer.from(valueText);
    yield { line: row.line, record: { topic, partition, key, value, headers } };
  }
}
