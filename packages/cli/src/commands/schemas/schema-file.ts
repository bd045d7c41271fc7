// Reads a schema from a file or from standard input.

import { extname } from "node:path";
import { buffer } from "node:stream/consumers";
import type { Schema, SchemaReference, SchemaType } from "@millrace/client-schemas";
import { decodeText, parseJsonText, readTextFile, TextError } from "@millrace/server/internal";
import { type Command, InvalidArgumentError, Option } from "commander";
import { CliError, usageError } from "../../cli-error.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";

export interface SchemaFileOptions {
  readonly type?: Lowercase<SchemaType>;
  readonly reference?: readonly SchemaReference[];
}

function parseReference(text: string, earlier: readonly SchemaReference[] = []): SchemaReference[] {
  const [, name, subject, version] = /^([^=]+)=(.+):([1-9]\d{0,8})$/.exec(text) ?? [];
  if (name === undefined || subject === undefined) {
    throw new InvalidArgumentError("Expected NAME=SUBJECT:VERSION, such as shop.Money=money:1.");
  }
  return [...earlier, { name, subject, version: Number(version) }];
}

export function addSchemaFileOptions(command: Command): Command {
  return command
    .argument("<subject>", "a subject, such as TOPIC-value")
    .argument("<file>", "the schema's file (- is standard input)")
    .addOption(
      new Option(
        "-t, --type <type>",
        "the format (default: by the file's name and content)",
      ).choices(["avro", "json", "protobuf"]),
    )
    .option(
      "--reference <name=subject:version>",
      "a registered schema that this one uses (repeatable)",
      parseReference,
    );
}

const STRING = /"(?:[^"\\\n]|\\.)*"/.source;
const stringsAndComments = new RegExp(`(${STRING})|//[^\\r\\n]*|/\\*[^]*?\\*/`, "g");
const stringsAndTrailingCommas = new RegExp(`(${STRING})|,(?=\\s*[\\]}])`, "g");

/**
 * Returns JSON without comments and trailing commas, and any other text unchanged. The JSON is not
 * written again, because that would round large numbers.
 * @throws CliError that names the line of a syntax error
 */
function withPlainJson(path: string, text: string): string {
  const plain = text
    .replace(stringsAndComments, "$1")
    .replace(stringsAndTrailingCommas, "$1")
    .trim();
  if (!/^["[{]/.test(plain)) {
    return text.trim();
  }
  try {
    JSON.parse(plain);
    return plain;
  } catch (error) {
    const cause = errorWithLine(text) ?? (error as Error);
    throw new CliError(`${path}: ${cause.message}.`, { exitCode: exitCodes.DATA, cause });
  }
}

function errorWithLine(text: string): Error | undefined {
  try {
    parseJsonText(text, undefined);
    return undefined;
  } catch (error) {
    return error as Error;
  }
}

/**
 * Avro and JSON Schema are both JSON, so a file counts as one only by a mark that the other lacks.
 */
function typeOf(path: string, text: string): SchemaType | undefined {
  const extension = extname(path).toLowerCase();
  if (extension === ".avsc" || extension === ".proto") {
    return extension === ".avsc" ? "AVRO" : "PROTOBUF";
  }
  if (!/^["[{]/.test(text)) {
    return /\b(message|enum)\s+\w+\s*\{/.test(text) ? "PROTOBUF" : undefined;
  }
  const root: { type?: unknown; $schema?: unknown } = JSON.parse(text);
  if (root.$schema !== undefined || root.type === "object") {
    return "JSON";
  }
  return root.type === "record" || root.type === "enum" || root.type === "fixed"
    ? "AVRO"
    : undefined;
}

async function readText({ terminal }: CommandContext, path: string): Promise<string> {
  try {
    return path === "-"
      ? decodeText(await buffer(terminal.streams.stdin))
      : await readTextFile(path);
  } catch (cause) {
    throw cause instanceof TextError
      ? new CliError(`${path}: ${cause.message}.`, { exitCode: exitCodes.DATA, cause })
      : cause;
  }
}

export async function readSchemaFile(
  context: CommandContext,
  path: string,
  options: SchemaFileOptions,
): Promise<Schema> {
  const schema = withPlainJson(path, await readText(context, path));
  if (schema === "") {
    throw new CliError(`${path} is empty.`, { exitCode: exitCodes.DATA });
  }
  const schemaType =
    (options.type?.toUpperCase() as SchemaType | undefined) ?? typeOf(path, schema);
  if (schemaType === undefined) {
    throw usageError(`The format of ${path} is unclear.`, "Add --type avro, json or protobuf.");
  }
  return { schemaType, schema, references: options.reference };
}
