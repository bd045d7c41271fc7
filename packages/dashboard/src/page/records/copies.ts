// A record in the words of other places: JSON, the command line, code, a spreadsheet.

import type { ConsumerRecord } from "millrace";
import {
  base64Of,
  encodeRecordLine,
  jsonBytes,
  type PrintableRecord,
  pasteable,
} from "../data/shared.js";
import { decimalOf } from "./decimals.js";

/**
 * Returns the lines of `millrace consume --json`. They are in log order, whatever the table's order
 * is, so that `millrace produce` restores each key's records in their sequence.
 */
export const asJsonLines = (records: readonly PrintableRecord[]): string =>
  records
    .toSorted((one, other) => one.partition - other.partition || one.offset - other.offset)
    .map((record) => `${encodeRecordLine(record)}\n`)
    .join("");

export function asCommand({ offset, partition, topic }: ConsumerRecord, url: string): string {
  return pasteable`millrace consume ${topic} --partition ${partition} --from offset:${offset} --max 1 --bootstrap ${url}`;
}

/** Excel reads a file as UTF-8 only when it starts with a byte order mark. */
export const CSV_HEAD =
  "\ufefftime,partition,offset,key,value,headers,key_format,value_format,key_decoded,value_decoded\r\n";
// biome-ignore lint/suspicious/noControlCharactersInRegex: spreadsheets drop them.
const controls = /[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f]/;

/**
 * A spreadsheet takes cells that begin with these as formulas: a quote in front makes them text.
 */
function cell(text: string): string {
  const isFormula = /^[=+\-@\t\r]/.test(text) && decimalOf(text) === undefined;
  return `"${(isFormula ? `'${text}` : text).replaceAll('"', '""')}"`;
}

/** Returns the cell, and the format that tells null from empty text, and text from bytes. */
function bytesCell(bytes: Uint8Array | null): readonly [cell: string, format: string] {
  if (bytes === null) {
    return ["", "null"];
  }
  const json = jsonBytes(bytes);
  return typeof json === "string" && !controls.test(json)
    ? [cell(json), "text"]
    : [cell(base64Of(bytes)), "base64"];
}

export function asCsvRows(records: readonly PrintableRecord[]): string {
  const rows = records.map((record) => {
    const { offset, partition, timestamp } = record;
    const [key, keyFormat] = bytesCell(record.key);
    const [value, valueFormat] = bytesCell(record.value);
    const headers = record.headers.map((each) => ({ key: each.key, value: jsonBytes(each.value) }));
    // `toJSON` returns null for a timestamp beyond the range of dates.
    const time = timestamp < 0 ? "" : (new Date(timestamp).toJSON() ?? timestamp);
    const headerCell = headers.length === 0 ? "" : cell(JSON.stringify(headers));
    const decoded = [record.decoded?.key, record.decoded?.value].map((json) => json && cell(json));
    return `${[time, partition, offset, key, value, headerCell, keyFormat, valueFormat, ...decoded].join(",")}\r\n`;
  });
  return rows.join("");
}

/** Gives the browser a file to save. */
export function save(name: string, type: string, parts: BlobPart[]): void {
  const url = URL.createObjectURL(new Blob(parts, { type }));
  const anchor = document.createElement("a");
  anchor.href = url;
  anchor.download = name;
  anchor.click();
  URL.revokeObjectURL(url);
}
