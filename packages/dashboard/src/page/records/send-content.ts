// Converts between a record and the fields of the send form.

import {
  DataError,
  idHeaderName,
  jsonProblem,
  latestVersion,
  loadPartEncoder,
  messagePathOf,
  type PartEncoder,
  type RecordPart,
} from "@millrace/client-schemas";
import type { ConsumerRecord, ProducerRecord } from "millrace";
import { decodedPart } from "../schemas/decoded-records.js";
import { callOptions, registry } from "../schemas/registry.js";
import { hex } from "./cbor-text.js";
import { textOf } from "./decoding.js";
import { headersOf } from "./send-headers.js";

export type Encoding = "schema" | "text" | "hex" | "null";

/** The user's input, and its encoding as bytes. */
export interface Typed {
  readonly text: string;
  /** Undefined: the topic's schema if it has one, else text. */
  readonly encoding: Encoding | undefined;
  /** The name of a Protobuf message. */
  readonly message?: string;
}

export const NO_KEY: Typed = { text: "", encoding: "null" };
export const NO_TEXT: Typed = { text: "", encoding: undefined };

type Encoders = { [Part in RecordPart]?: PartEncoder };

const parts = ["key", "value"] as const;
const labels = { key: "Key", value: "Value" };

/** Returns the encoders of the topic's registered keys and values. */
export async function loadEncoders(topic: string): Promise<Encoders> {
  const encoders: Encoders = {};
  for (const part of parts) {
    const version = await latestVersion(registry(), `${topic}-${part}`, callOptions);
    if (version !== undefined) {
      encoders[part] = await loadPartEncoder(registry(), version, { part });
    }
  }
  return encoders;
}

export const encodingsOf = (encoder: PartEncoder | undefined): readonly Encoding[] =>
  encoder === undefined ? ["text", "hex", "null"] : ["schema", "text", "hex", "null"];

export const encodingOf = ({ encoding }: Typed, encoder: PartEncoder | undefined): Encoding =>
  encoding ?? (encoder === undefined ? "text" : "schema");

export function typedOf(record: ConsumerRecord, part: RecordPart): Typed {
  const bytes = record[part];
  if (bytes === null) {
    return NO_KEY;
  }
  const decoded = decodedPart(record, part);
  if (decoded !== undefined && "json" in decoded) {
    return { text: decoded.json, encoding: undefined };
  }
  const text = textOf(bytes);
  return text === undefined ? { text: hex(bytes), encoding: "hex" } : { text, encoding: "text" };
}

function bytesOf({ encoding, text }: Typed, part: RecordPart): string | Uint8Array | null {
  if (encoding !== "hex") {
    return encoding === "null" ? null : text;
  }
  const digits = text.replace(/\s+/g, "");
  if (!/^([\da-f]{2})*$/i.test(digits)) {
    throw new Error(`${labels[part]}: expected pairs of hexadecimal digits, such as 00ff1a`);
  }
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

async function encoded(
  text: string,
  part: RecordPart,
  { fromJson, source, version }: PartEncoder,
): Promise<Uint8Array> {
  let bytes: Uint8Array;
  try {
    JSON.parse(text);
    bytes = fromJson(text);
  } catch (cause) {
    const problem = cause instanceof DataError ? cause.describe() : (cause as Error).message;
    const schema = `version ${version.version} of ${version.subject}`;
    throw new Error(`${labels[part]}: it does not match ${schema}: ${problem}`, { cause });
  }
  const problem =
    source.schemaType === "JSON"
      ? await jsonProblem(registry(), version, text, callOptions)
      : undefined;
  if (problem !== undefined) {
    throw new Error(`${labels[part]}: ${problem}`);
  }
  return bytes;
}

/** A copy stays the Protobuf message that its original is. */
function pathOf(
  original: ConsumerRecord | undefined,
  part: RecordPart,
): readonly number[] | undefined {
  const decoded = original && decodedPart(original, part);
  return decoded && "json" in decoded && decoded.schemaType === "PROTOBUF"
    ? messagePathOf(original, part)
    : undefined;
}

const encoderOf = async (
  latest: PartEncoder,
  part: RecordPart,
  message: string | readonly number[] | undefined,
): Promise<PartEncoder> =>
  message === undefined
    ? latest
    : await loadPartEncoder(registry(), latest.version, { part, message });

type Content = { -readonly [Name in "key" | "value" | "headers"]: ProducerRecord[Name] };

/** Returns what the form sends. The unchanged fields of an `original` keep their bytes. */
export async function contentOf(
  form: Readonly<Record<RecordPart, Typed>> & { readonly headers: string },
  original: ConsumerRecord | undefined,
  encoders: Encoders,
): Promise<Content> {
  const headers = headersOf(form.headers, original);
  const content: Content = { key: null, value: null, headers };
  for (const part of parts) {
    const typed = form[part];
    const { message } = typed;
    const latest = encoders[part];
    const encoder = latest && (await encoderOf(latest, part, message || pathOf(original, part)));
    const before = original && typedOf(original, part);
    if (original && before?.text === typed.text && before.encoding === typed.encoding && !message) {
      const ids = original.headers.filter(({ key }) => key === idHeaderName(part));
      content[part] = original[part];
      content.headers = [...(content.headers ?? []), ...ids];
    } else if (encoder !== undefined && encodingOf(typed, encoder) === "schema") {
      content[part] = await encoded(typed.text, part, encoder);
      encoder.stamp.apply(content);
    } else {
      content[part] = bytesOf(typed, part);
    }
  }
  return content;
}
