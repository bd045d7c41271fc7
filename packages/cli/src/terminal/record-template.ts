// How `consume` prints a record: its value, a template in the manner of kcat, or JSON. Pure.

import type { PrintableRecord } from "@millrace/client-core";
import { encodeRecordLine } from "@millrace/client-core";
import { usageError } from "../cli-error.js";
import { unescapeText } from "../parse.js";
import { formatTimestamp } from "./numbers.js";
import { escapeControls, escapeKeepingLayout } from "./text.js";

export type { PrintableRecord };

export interface RecordFormat {
  /** The whole text to write for a record, its end of line included. */
  print(record: PrintableRecord): string;
  /**
   * How the text is to be written. `latin1` where bytes go through as they are: each character
   * stands for one.
   */
  readonly encoding: "utf8" | "latin1";
}

export interface RecordFormatOptions {
  /**
   * For a terminal: text is UTF-8, and what could drive the terminal is escaped. Else bytes stay
   * bytes.
   */
  readonly escapesControls: boolean;
}

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** How the parts of a record become text. */
interface Encoder {
  bytes(bytes: Uint8Array | null): string;
  text(text: string): string;
}

const terminalEncoder: Encoder = {
  bytes: (bytes) => (bytes === null ? "" : escapeKeepingLayout(decoder.decode(bytes))),
  text: escapeControls,
};

const byteEncoder: Encoder = {
  bytes: (bytes) =>
    bytes === null
      ? ""
      : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1"),
  text: (text) => Buffer.from(text, "utf8").toString("latin1"),
};

type Part = (record: PrintableRecord, encoder: Encoder) => string;

const headerText: Part = (record, encoder) =>
  record.headers
    .map((header) => `${encoder.text(header.key)}=${encoder.bytes(header.value)}`)
    .join(",");

const dataText =
  (part: "key" | "value"): Part =>
  (record, encoder) => {
    const json = record.decoded?.[part];
    return encoder.bytes(json === undefined ? record[part] : Buffer.from(json));
  };

const directives: Readonly<Record<string, Part>> = {
  t: (record) => record.topic,
  p: (record) => String(record.partition),
  o: (record) => String(record.offset),
  k: dataText("key"),
  K: (record) => String(record.key?.length ?? -1),
  v: dataText("value"),
  V: (record) => String(record.value?.length ?? -1),
  T: (record) => String(record.timestamp),
  d: (record) => formatTimestamp(record.timestamp),
  h: headerText,
  "%": () => "%",
};

export const templateHelp =
  "%t topic, %p partition, %o offset, %k key, %v value, %T timestamp, %d date, %h headers, %K %V lengths";

function compileTemplate(template: string, options: RecordFormatOptions): RecordFormat {
  const encoder = options.escapesControls ? terminalEncoder : byteEncoder;
  const parts: Part[] = [];
  for (const match of template.matchAll(/%(.?)|[^%]+/gs)) {
    const letter = match[1];
    if (letter === undefined) {
      // The template is the user's own text, so its colour codes are kept.
      const typed = unescapeText(match[0]);
      const literal = options.escapesControls ? typed : byteEncoder.text(typed);
      parts.push(() => literal);
      continue;
    }
    const directive = directives[letter];
    if (directive === undefined) {
      throw usageError(`--format: %${letter} means nothing. There is: ${templateHelp}.`);
    }
    parts.push(directive);
  }
  return {
    encoding: options.escapesControls ? "utf8" : "latin1",
    print: (record) => parts.map((part) => part(record, encoder)).join(""),
  };
}

/** Escapes a character that could drive a terminal, in a form that is still JSON. */
const jsonEscape = (character: string): string => escapeControls(character).replace("\\x", "\\u00");

const namedTemplates: Readonly<Record<string, string>> = {
  value: "%v\\n",
  "key-value": "%k\\t%v\\n",
  long: "%d  %p@%o  %k  %v  %h\\n",
};

export const formatNames = "value, key-value, long, json";

/** `value`, `key-value`, `long`, `json`, or a template; a template without a line end gets none. */
export function compileRecordFormat(format: string, options: RecordFormatOptions): RecordFormat {
  if (format === "json") {
    // JSON escapes control characters by itself, except DEL and the C1 range.
    return {
      encoding: "utf8",
      print: (record) => {
        const line = encodeRecordLine(record);
        return `${options.escapesControls ? line.replace(/[^ -~]/g, jsonEscape) : line}\n`;
      },
    };
  }
  const named = Object.hasOwn(namedTemplates, format) ? namedTemplates[format] : undefined;
  return compileTemplate(named ?? format, options);
}
