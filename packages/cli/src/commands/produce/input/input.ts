// The input of `produce`: its options, and the choice of a format.

import { type Command, Option } from "commander";
import { usageError } from "../../../cli-error.js";
import { parseSeparator } from "../../../parse.js";
import { type CsvOptions, readCsv } from "./csv-input.js";
import { decodeInput, parseEncoding } from "./input-encoding.js";
import type { InputRecord, Note } from "./input-line.js";
import { type JsonOptions, readJson } from "./json-input.js";
import { type LinesOptions, readLines } from "./lines-input.js";
import { type RecordsOptions, readRecordLines } from "./records-input.js";

const formats = ["lines", "records", "csv", "tsv", "json"] as const;
type InputFormat = (typeof formats)[number];

export interface InputOptions extends LinesOptions, RecordsOptions, CsvOptions, JsonOptions {
  readonly inputFormat?: InputFormat | undefined;
}

/** The options that only some formats have. */
const formatsByOption: Partial<Record<keyof InputOptions, readonly InputFormat[]>> = {
  keySeparator: ["lines"],
  headerSeparator: ["lines"],
  delimiter: ["lines"],
  nullValue: ["lines", "csv", "tsv"],
  repartition: ["records"],
  keyField: ["lines", "json"],
  separator: ["csv"],
  headerRow: ["csv", "tsv"],
  keyColumn: ["csv", "tsv"],
  valueColumn: ["csv", "tsv"],
  decimalMark: ["csv", "tsv"],
};

const ROW_KEY = "--key-column names the key of a row.";
const keyHints: Partial<Record<InputFormat, string>> = {
  csv: ROW_KEY,
  tsv: ROW_KEY,
  lines: "Lines take their keys from --key-separator, or JSON lines from --key-field.",
  json: "--key-field names the key of an item.",
};

const LINE_OPTIONS = ["keySeparator", "headerSeparator", "delimiter", "nullValue"] as const;
const COLUMN_OPTIONS = ["headerRow", "keyColumn", "valueColumn", "separator"] as const;

/**
 * Returns the format that the user has named, or else the one that the file's name and the options show.
 * @throws CliError for a table without a word about its columns
 */
export function formatOf(options: InputOptions, note: Note): InputFormat | undefined {
  const ending = /\.(json|csv|tsv)$/i.exec(options.file ?? "")?.[1]?.toLowerCase();
  const hasAny = (names: readonly (keyof InputOptions)[]): boolean =>
    names.some((name) => options[name] !== undefined);
  if (options.inputFormat !== undefined || ending === undefined) {
    return options.inputFormat;
  }
  if (ending === "json") {
    if (hasAny(LINE_OPTIONS) || options.encoding === "binary") {
      return undefined;
    }
    note("the file is read as JSON; --input-format lines sends each line as it is.");
    return "json";
  }
  if (!hasAny([...COLUMN_OPTIONS, "keySeparator"])) {
    throw usageError(
      `The file is a table, and no option says how to read its columns.`,
      `Add --header-row if its first row names them, --input-format ${ending} if not, or --input-format lines to send each line as it is.`,
    );
  }
  return hasAny(COLUMN_OPTIONS) ? (ending as InputFormat) : undefined;
}

/** @throws CliError for an option that the format would ignore */
export function checkInputOptions(options: InputOptions): void {
  const { inputFormat = "lines" } = options;
  for (const [name, fitting] of Object.entries(formatsByOption)) {
    if (options[name as keyof InputOptions] !== undefined && !fitting.includes(inputFormat)) {
      const flag = `--${name.replace(/[A-Z]/g, "-$&").toLowerCase()}`;
      throw usageError(
        `${flag} needs --input-format ${fitting.join(" or ")}.`,
        name.startsWith("key") ? keyHints[inputFormat] : undefined,
      );
    }
  }
}

/** @throws CliError that names the first line that cannot be read */
export function readInput(
  bytes: AsyncIterable<Buffer>,
  options: InputOptions,
  note: Note,
): AsyncGenerator<InputRecord> {
  const { encoding, inputFormat = "lines" } = options;
  const chunks = decodeInput(bytes, { encoding, note });
  if (inputFormat === "lines") {
    return readLines(chunks, options, note);
  }
  if (inputFormat === "records") {
    return readRecordLines(chunks, options);
  }
  if (inputFormat === "json") {
    return readJson(chunks, options, note);
  }
  const separator = inputFormat === "tsv" ? "\t" : options.separator;
  return readCsv(chunks, { ...options, separator }, note);
}

export function addFormatOptions(command: Command): Command {
  return command
    .addOption(
      new Option(
        "-i, --input-format <format>",
        "records reads what `consume --json` writes, json an array's items or a sequence of values (default: json for a .json file, else lines)",
      ).choices(formats),
    )
    .option(
      "--encoding <name>",
      "the input's encoding, such as windows-1252; binary keeps every byte (default: as its byte order mark says, else UTF-8)",
      parseEncoding,
    )
    .option("--repartition", "records: choose partitions by key instead of keeping them")
    .addOption(
      new Option(
        "--key-field <field>",
        "lines, json: the JSON field that has the key, such as id or customer.id",
      ).conflicts(["keySeparator", "stream"]),
    )
    .option("--separator <text>", "csv: between fields (default: detected)", parseSeparator)
    .option("--header-row", "csv, tsv: the first row names the columns; values are JSON objects")
    .option("--key-column <column>", "csv, tsv: the key, by number from 1 or by header name")
    .option("--value-column <column>", "csv, tsv: the value (default: the whole row)")
    .addOption(
      new Option(
        "--decimal-mark <mark>",
        "csv, tsv: in the fields that the topic's schema makes numbers",
      ).choices([".", ","]),
    );
}
