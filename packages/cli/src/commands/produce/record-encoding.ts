// Encodes JSON keys and values with the latest schemas of the subjects TOPIC-key and TOPIC-value.

import { isUtf8 } from "node:buffer";
import type { ClusterClient } from "@millrace/client-core";
import {
  DataError,
  type IdPlace,
  latestVersion,
  loadPartEncoder,
  type RecordPart,
  referencesInOrder,
  SchemaLease,
  SchemaRegistry,
  type SchemaVersion,
  type ValueShape,
} from "@millrace/client-schemas";
import { isMillraceError, reasonOf } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { type Command, Option } from "commander";
import { CliError, usageError } from "../../cli-error.js";
import { exitCodes } from "../../exit-codes.js";
import { type ByteRecord, type InputRecord, lineError, type Note } from "./input/input-line.js";
import { isBlank } from "./input/lines-input.js";

export interface EncodingOptions {
  readonly raw?: boolean;
  readonly idIn?: IdPlace;
  readonly message?: string;
}

/** @throws CliError for a record that does not match its schema */
type Encode = (record: ByteRecord) => ByteRecord;

export interface RecordEncoder {
  readonly encode: Encode;
  /** The types that the schemas expect. A part without a schema has none. */
  readonly shapes: Partial<Record<RecordPart, ValueShape>>;
  /** Must precede each `encode`. @throws CliError if a schema has been deleted permanently */
  readonly confirm: () => Promise<void> | undefined;
}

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

/** Explains why a text is not JSON. */
function syntaxError(part: RecordPart, text: string, cause: SyntaxError): CliError {
  const isOpen = /^\s*[[{]/.test(text) && /[[{,]\s*$/.test(text);
  const message = isOpen
    ? `The ${part} is JSON that continues on the next line, but each line is one record.`
    : `The ${part} is not JSON, which the topic's schema needs: ${text.trim() === "" ? "it is empty" : cause.message}.`;
  const hint = isOpen
    ? "Write one value on each line: `jq -c '.[]'` converts an array, and `jq -c .` indented values."
    : `Write it as JSON, or add --input-format csv for a table; ${RAW_HINT}`;
  return new CliError(message, { exitCode: exitCodes.DATA, hint, cause });
}

function mismatchHint(text: string, shape: ValueShape | undefined): string {
  if (/^\s*\[/.test(text) && shape?.forms.every(({ kind }) => kind !== "array")) {
    return "The schema describes no array. `jq -c '.[]'` puts each item on a line, and --header-row makes objects of CSV rows.";
  }
  return "Correct the input, or register a version that allows it.";
}

async function partEncoder(
  registry: SchemaRegistry,
  { part, version }: { readonly part: RecordPart; readonly version: SchemaVersion },
  options: EncodingOptions,
): Promise<{ readonly encode: Encode; readonly shape: ValueShape }> {
  const name = `version ${version.version} of ${version.subject}`;
  const unusable = (cause: unknown): never => {
    if (isMillraceError(cause)) {
      throw cause;
    }
    const message = `The ${part} cannot be encoded with ${name}: ${reasonOf(cause)}.`;
    throw new CliError(message, { exitCode: exitCodes.DATA, hint: RAW_HINT, cause });
  };
  const {
    fromJson,
    shape: known,
    source,
    stamp,
  } = await loadPartEncoder(registry, version, {
    part,
    idIn: options.idIn,
    message: part === "value" ? options.message : undefined,
  }).catch(unusable);
  const validate =
    source.schemaType === "JSON"
      ? await import("@millrace/schema-registry")
          .then(({ loadJsonValidation }) => loadJsonValidation())
          .then((compile) => compile(source.schema, referencesInOrder(source)))
          .catch(unusable)
      : undefined;
  const shape = known ?? (await import("./json-shape.js")).jsonShape(source);
  const encodeBytes = (bytes: Uint8Array): Uint8Array => {
    const text = Buffer.from(bytes).toString();
    try {
      if (!isUtf8(bytes)) {
        throw new DataError("it is not UTF-8");
      }
      const problem = validate?.(text);
      if (problem !== undefined) {
        throw new DataError(problem);
      }
      return fromJson(text);
    } catch (cause) {
      if (cause instanceof SyntaxError) {
        throw syntaxError(part, text, cause);
      }
      const problem = cause instanceof DataError ? cause.describe() : reasonOf(cause);
      throw new CliError(`The ${part} does not match ${name}: ${problem}.`, {
        exitCode: exitCodes.DATA,
        hint: mismatchHint(text, shape),
        cause,
      });
    }
  };
  const encode: Encode = (record) => {
    const bytes = record[part];
    const encoded = { ...record, [part]: bytes === null ? null : encodeBytes(bytes) };
    stamp.apply(encoded);
    return encoded;
  };
  return { encode, shape };
}

async function renew(lease: SchemaLease): Promise<void> {
  const deleted = await lease.renew();
  if (deleted !== undefined) {
    throw new CliError(
      `Version ${deleted.version} of ${deleted.subject} was deleted permanently.`,
      {
        exitCode: exitCodes.DATA,
        hint: "Make sure that the subject has a schema, or further records are stored without one.",
      },
    );
  }
}

/** Returns undefined if the topic has no schema. */
export async function createEncoder(
  client: ClusterClient,
  { topic, signal }: { readonly topic: string; readonly signal: AbortSignal },
  options: EncodingOptions,
  parts: readonly RecordPart[] = ["key", "value"],
): Promise<RecordEncoder | undefined> {
  const registry = new SchemaRegistry(client);
  const encoders: Encode[] = [];
  const versions: SchemaVersion[] = [];
  const shapes: RecordEncoder["shapes"] = {};
  for (const part of parts) {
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
      const { encode, shape } = await partEncoder(registry, { part, version }, options);
      encoders.push(encode);
      versions.push(version);
      shapes[part] = shape;
    }
  }
  if (encoders.length > 0) {
    const lease = new SchemaLease(registry, versions);
    return {
      encode: (record) => encoders.reduce((encoded, encode) => encode(encoded), record),
      shapes,
      confirm: () => (lease.state === "valid" ? undefined : renew(lease)),
    };
  }
  if ((options.idIn ?? options.message) !== undefined) {
    throw usageError(
      `--id-in and --message need a schema, and ${topic}-value has none that you may read.`,
    );
  }
  return undefined;
}

/** Returns the function that gives the bytes under which `produce` stores a key. */
export async function createKeyEncoder(
  client: ClusterClient,
  target: { readonly topic: string; readonly signal: AbortSignal },
  { raw }: Pick<EncodingOptions, "raw">,
): Promise<(text: string) => Uint8Array> {
  const encoder = raw ? undefined : await createEncoder(client, target, {}, ["key"]);
  return (text) => {
    const key = Buffer.from(text);
    return encoder?.encode({ topic: target.topic, key, value: null, headers: [] }).key ?? key;
  };
}

/** A blank line holds no JSON, so it is skipped if values have a schema. */
export async function* encodeAll(
  records: AsyncIterable<InputRecord>,
  { confirm, encode, shapes }: RecordEncoder,
  { note, skipsBlank }: { readonly note: Note; readonly skipsBlank: boolean },
): AsyncGenerator<InputRecord> {
  let blankCount = 0;
  for await (const { line, record } of records) {
    if (
      skipsBlank &&
      shapes.value &&
      record.key === null &&
      record.value &&
      isBlank(record.value)
    ) {
      blankCount += 1;
      continue;
    }
    let encoded: ByteRecord;
    try {
      await confirm();
      encoded = encode(record);
    } catch (error) {
      throw error instanceof CliError ? lineError(line, error.message, error.hint) : error;
    }
    yield { line, record: encoded };
  }
  if (blankCount > 0) {
    note(`skipped ${counted(blankCount, "blank line")}, because the topic's schema needs JSON.`);
  }
}
