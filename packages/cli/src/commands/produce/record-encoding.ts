// Encodes JSON keys and values with the latest schemas of the subjects TOPIC-key and TOPIC-value.

import { isUtf8 } from "node:buffer";
import type { ClusterClient } from "@millrace/client-core";
import { type IdPlace, SchemaRegistry, type SchemaVersion } from "@millrace/client-schemas";
import {
  DataError,
  latestVersion,
  loadPartEncoder,
  type RecordPart,
} from "@millrace/client-schemas/internal";
import { reasonOf } from "@millrace/protocol";
import { type Command, Option } from "commander";
import { CliError, usageError } from "../../cli-error.js";
import { exitCodes } from "../../exit-codes.js";
import { type ByteRecord, type InputRecord, lineError } from "./input-line.js";

export interface EncodingOptions {
  readonly raw?: boolean;
  readonly idIn?: IdPlace;
  readonly message?: string;
}

/** @throws CliError for a record that does not match its schema */
export type Encode = (record: ByteRecord) => ByteRecord;

const RAW_HINT = "--raw sends the input as it is.";
const LOOKUP_TIMEOUT_MS = 10_000;

export function addEncodingOptions(command: Command): Command {
  return command
    .option("--raw", "do not encode JSON with the topic's registered schemas")
    .addOption(
      new Option("--id-in <place>", "the schema id's place (default: header for JSON, else prefix)")
        .choices(["header", "prefix"])
        .conflicts("raw"),
    )
    .option("--message <name>", "the value's Protobuf message (default: the schema's first)");
}

async function partEncoder(
  registry: SchemaRegistry,
  { part, version }: { readonly part: RecordPart; readonly version: SchemaVersion },
  options: EncodingOptions,
): Promise<Encode> {
  const { fromJson, source, stamp } = await loadPartEncoder(registry, version, {
    part,
    idIn: options.idIn,
    message: part === "value" ? options.message : undefined,
  });
  const validate =
    source.schemaType === "JSON"
      ? (await import("./json-validation.js")).jsonValidation(source)
      : undefined;
  const encode = (bytes: Uint8Array): Uint8Array => {
    if (!isUtf8(bytes)) {
      throw new DataError("it is not UTF-8");
    }
    const text = Buffer.from(bytes).toString();
    validate?.(text);
    return fromJson(text);
  };
  return (record) => {
    const bytes = record[part];
    try {
      const encoded = { ...record, [part]: bytes === null ? null : encode(bytes) };
      stamp.apply(encoded);
      return encoded;
    } catch (cause) {
      const problem = cause instanceof DataError ? cause.describe() : reasonOf(cause);
      throw new CliError(
        `The ${part} does not match version ${version.version} of ${version.subject}: ${problem}.`,
        { exitCode: exitCodes.DATA, hint: `Write it as JSON; ${RAW_HINT}`, cause },
      );
    }
  };
}

/** Returns undefined if the topic has no schema. */
export async function createEncoder(
  client: ClusterClient,
  { topic, signal }: { readonly topic: string; readonly signal: AbortSignal },
  options: EncodingOptions,
): Promise<Encode | undefined> {
  const registry = new SchemaRegistry(client);
  const encoders: Encode[] = [];
  for (const part of ["key", "value"] as const) {
    const subject = `${topic}-${part}`;
    const version = await latestVersion(registry, subject, {
      signal,
      timeoutMs: LOOKUP_TIMEOUT_MS,
    }).catch((cause: unknown) => {
      signal.throwIfAborted();
      const message = `The schema of ${subject} cannot be looked up: ${reasonOf(cause)}`;
      throw new CliError(message, { exitCode: exitCodes.TEMPORARY, hint: RAW_HINT, cause });
    });
    if (version !== undefined) {
      encoders.push(await partEncoder(registry, { part, version }, options));
    }
  }
  if (encoders.length > 0) {
    return (record) => encoders.reduce((encoded, encode) => encode(encoded), record);
  }
  if ((options.idIn ?? options.message) !== undefined) {
    throw usageError(
      `--id-in and --message need a schema, and ${topic}-value has none that you may read.`,
    );
  }
  return undefined;
}

export async function* encodeAll(
  records: AsyncIterable<InputRecord>,
  encode: Encode,
): AsyncGenerator<InputRecord> {
  for await (const { line, record } of records) {
    let encoded: ByteRecord;
    try {
      encoded = encode(record);
    } catch (error) {
      throw error instanceof CliError ? lineError(line, error.message, error.hint) : error;
    }
    yield { line, record: encoded };
  }
}
