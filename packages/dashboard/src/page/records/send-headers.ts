// Converts between a record's headers and the lines of the send form.

import type { ConsumerRecord } from "millrace";
import { keptBy } from "../data/shared.js";
import { hex } from "./cbor-text.js";
import { textOf } from "./decoding.js";

type Original = Pick<ConsumerRecord, "headers"> | undefined;
type Header = ConsumerRecord["headers"][number];
interface TypedHeader {
  readonly key: string;
  readonly value: string;
}

const shownHeaders = (record: Original): Header[] => [...keptBy("form", record?.headers ?? [])];

const lineOf = ({ key, value }: Header): string =>
  `${key}: ${value === null ? "" : (textOf(value) ?? hex(value))}`.replace(/\r\n?|\n/g, "\\n");

export const headerText = (record: Original): string => shownHeaders(record).map(lineOf).join("\n");

/** Reads `name: value` on each line. An unchanged line of the original keeps its bytes. */
export function headersOf(text: string, original: Original): (Header | TypedHeader)[] {
  const unused = shownHeaders(original);
  return text
    .split("\n")
    .filter((line) => line.trim() !== "")
    .flatMap((line): (Header | TypedHeader)[] => {
      const at = unused.findIndex((header) => lineOf(header) === line);
      return at < 0 ? [typedHeader(line)] : unused.splice(at, 1);
    });
}

function typedHeader(line: string): TypedHeader {
  const colon = line.indexOf(":");
  if (colon < 1) {
    throw new Error(`Headers: expected "name: value", not "${line}"`);
  }
  return { key: line.slice(0, colon).trim(), value: line.slice(colon + 1).trim() };
}
