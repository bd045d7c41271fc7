// `produce --input-format csv` and `tsv`: each row is a record. Fields stay text, unless the
// topic's schema gives them another type.

import { quoteInput } from "@millrace/client-core";
import type { RecordPart, ValueShape } from "@millrace/client-schemas";
import { counted } from "@millrace/runtime";
import { CliError } from "../../../cli-error.js";
import { type Row, readRows } from "./csv-rows.js";
import { fieldJson, type NumberStyle, wholeFieldJson } from "./field-conversion.js";
import { type InputRecord, lineError, type Note } from "./input-line.js";
import { encodeHeaders, type LineRecordOptions } from "./line-record.js";

export interface CsvOptions extends LineRecordOptions {
  readonly separator?: string | undefined;
  readonly headerRow?: boolean | undefined;
  /** A name from the header row, or a number from 1. */
  readonly keyColumn?: string | undefined;
  readonly valueColumn?: string | undefined;
  readonly decimalMark?: NumberStyle["decimalMark"];
  /** The types that the topic's schemas expect. */
  readonly shapes?: Partial<Record<RecordPart, ValueShape>> | undefined;
}

/** The columns, as the first row shows them. */
interface Layout {
  readonly first: Row;
  /** Undefined without a header row. */
  readonly names: readonly string[] | undefined;
  readonly keyIndex: number | undefined;
  readonly valueIndex: number | undefined;
  readonly style: NumberStyle;
  readonly shapes: NonNullable<CsvOptions["shapes"]>;
  /** The type of each column inside a value that is an object or an array. */
  readonly columnShapes: readonly (ValueShape | undefined)[];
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

/** The dashboard writes its CSV for spreadsheets: it encodes bytes, and puts a quote before a formula. */
function refuseExport({ fields, line }: Row): void {
  if (fields.join().includes("key,value,headers,key_format,value_format")) {
    throw lineError(
      line,
      "This is the dashboard's CSV export, whose cells differ from the records' keys and values.",
      "Export the records as JSON lines, and load those with --input-format records.",
    );
  }
}

function layoutOf(first: Row, options: CsvOptions): Layout {
  const { decimalMark, headerRow, keyColumn, shapes = {}, valueColumn } = options;
  if ((keyColumn ?? valueColumn) !== undefined) {
    refuseExport(first);
  }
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
  const [keyIndex, valueIndex] = [indexOf(keyColumn), indexOf(valueColumn)];
  const columnShapes = first.fields.map((_, index) =>
    shapes.value?.member(names?.[index] ?? index - Number(index > (keyIndex ?? index))),
  );
  const style = { decimalMark, separator: first.separator };
  return { first, names, keyIndex, valueIndex, style, shapes, columnShapes };
}

/** Converts a field, and adds its line and its column to an error. */
function converted<Json>(
  row: Row,
  index: number,
  { names }: Layout,
  convert: (text: string) => Json,
): Json {
  try {
    return convert(row.fields[index] ?? "");
  } catch (error) {
    if (!(error instanceof CliError)) {
      throw error;
    }
    const column = names?.[index] ? quoteInput(names[index]) : index + 1;
    throw lineError(row.line, `Column ${column}: ${error.message}.`, error.hint);
  }
}

const memberIn = (row: Row, index: number, layout: Layout): string | undefined =>
  converted(row, index, layout, (text) =>
    fieldJson(text, layout.columnShapes[index], layout.style),
  );

/** Returns the text of a field that is a whole key or value. */
function partIn(row: Row, index: number, part: RecordPart, layout: Layout): string {
  const shape = layout.shapes[part];
  return converted(row, index, layout, (text) =>
    shape === undefined ? text : wholeFieldJson(text, shape, layout.style),
  );
}

/** Writes the members in the order of the columns, which an object would not keep for all names. */
function objectOf(row: Row, layout: Layout): string {
  const { fields, line } = row;
  const members = fields.flatMap((field, index) => {
    const name = layout.names?.[index] ?? "";
    // R and pandas leave their index column unnamed. Spreadsheets add empty columns at the end.
    if (name !== "" || (index === 0 && field !== "")) {
      const json = memberIn(row, index, layout);
      return json === undefined ? [] : `${JSON.stringify(name)}:${json}`;
    }
    if (field !== "") {
      throw lineError(line, `Column ${index + 1} has no name in the header row.`, TITLE_HINT);
    }
    return [];
  });
  return `{${members.join(",")}}`;
}

/** Returns null for a tombstone. */
function valueIn(row: Row, layout: Layout, nullValue: string | undefined): string | null {
  const { keyIndex, names, valueIndex } = layout;
  const others = [...row.fields.keys()].filter((index) => index !== keyIndex);
  if (valueIndex !== undefined || (names === undefined && others.length <= 1)) {
    const index = valueIndex ?? others[0] ?? -1;
    return (row.fields[index] ?? "") === nullValue ? null : partIn(row, index, "value", layout);
  }
  const json =
    names === undefined
      ? `[${others.map((index) => memberIn(row, index, layout) ?? "null").join(",")}]`
      : objectOf(row, layout);
  return json === nullValue ? null : json;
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

const isDayCount = (field: string, shape: ValueShape | undefined): boolean =>
  shape?.forms.some(({ time }) => time?.isDate) === true && /^\s*\d+(\.0*)?\s*$/.test(field);

function shapeAt(
  index: number,
  { columnShapes, keyIndex, shapes, valueIndex }: Layout,
): ValueShape | undefined {
  if (index === valueIndex) {
    return shapes.value;
  }
  return columnShapes[index] ?? (index === keyIndex ? shapes.key : shapes.value);
}

/** Returns why a valid row may not be what the user expects. */
function oddityOf(row: Row, layout: Layout, { separator }: CsvOptions): string | undefined {
  const { names } = layout;
  const dayCount = row.fields.findIndex((field, index) =>
    isDayCount(field, shapeAt(index, layout)),
  );
  if (dayCount >= 0) {
    const column = names?.[dayCount] ? quoteInput(names[dayCount]) : dayCount + 1;
    return `has a number in the date column ${column}, which counts as days since 1970. A spreadsheet counts from 1899: export such dates as 2026-03-02.`;
  }
  if (names !== undefined && repeatsHeader(row, names)) {
    return "repeats the header row, and is sent as a record.";
  }
  return separator === "\t" && row.fields.some(spansRows)
    ? "has a quote that joins it with the next lines, which are sent as one record."
    : undefined;
}

/** Returns the reasons why a header row may not name the columns that the user expects. */
function headerNotes({ first, names = [], shapes, valueIndex }: Layout): string[] {
  const [only = "", second] = names;
  const other = second === undefined ? /[,;|\t]/.exec(only)?.[0] : undefined;
  if (other !== undefined && other !== first.separator) {
    return [
      `is one column; if ${quoteInput(other)} separates its columns, use --input-format csv or --separator.`,
    ];
  }
  const known = valueIndex === undefined ? (shapes.value?.names ?? []) : [];
  return names.flatMap((name) => {
    const meant = known[indexOfName(known, name)];
    return meant === undefined || meant === name
      ? []
      : `has the column ${quoteInput(name)}, but the topic's schema spells it ${quoteInput(meant)}; letter case counts.`;
  });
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
      for (const text of headerNotes(layout)) {
        note(`line ${first.line} ${text}`);
      }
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
    const key =
      keyIndex === undefined || row.fields[keyIndex] === ""
        ? null
        : Buffer.from(partIn(row, keyIndex, "key", layout));
    const valueText = valueIn(row, layout, nullValue);
    const value = valueText === null ? null : Buffer.from(valueText);
    yield { line: row.line, record: { topic, partition, key, value, headers } };
  }
}
