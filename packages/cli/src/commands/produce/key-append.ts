// The options of `produce` for one key. With `--expect` the whole input is one conditional append.

import type { ClusterClient } from "@millrace/client-core";
import { keyLimits } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { type Command, Option } from "commander";
import { CliError, usageError } from "../../cli-error.js";
import type { OutputOptions } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import { jsonLine } from "../../terminal/json.js";
import { type ByteRecord, type InputRecord, lineError } from "./input/input-line.js";

export interface KeyOptions {
  readonly key?: string;
  readonly expect?: string;
  readonly appendId?: string;
}

export const addKeyOptions = (command: Command): Command =>
  command
    .addOption(
      new Option("--key <key>", "the key of every record").conflicts([
        "keySeparator",
        "keyColumn",
        "keyField",
        "stream",
      ]),
    )
    .addOption(
      new Option(
        "--expect <version>",
        "store all lines together, and only if --key has this version; none: a new key, any: no check",
      ).conflicts(["acks", "compression", "delay", "deliverAt", "partition", "recordId", "ttl"]),
    )
    .option("--append-id <name>", "with --expect: a repeat with this name stores nothing");

/** @throws CliError */
export function checkKeyOptions({
  appendId,
  expect,
  inputFormat,
  key,
}: KeyOptions & { readonly inputFormat?: string | undefined }): void {
  if (expect !== undefined && key === undefined) {
    throw usageError("--expect needs --key.");
  }
  if (appendId !== undefined && expect === undefined) {
    throw usageError("--append-id needs --expect.");
  }
  if (key !== undefined && inputFormat === "records") {
    throw usageError("--key cannot be used with --input-format records, whose lines have keys.");
  }
}

export const withKey = (record: ByteRecord, key: string | undefined): ByteRecord =>
  key === undefined ? record : { ...record, key: Buffer.from(key) };

export async function* allWithKey(
  input: AsyncIterable<InputRecord>,
  key: string,
): AsyncGenerator<InputRecord> {
  for await (const { line, record } of input) {
    yield { line, record: withKey(record, key) };
  }
}

async function collect(
  input: AsyncIterable<InputRecord>,
  maxBytes: number,
  max: number | undefined,
): Promise<ByteRecord[]> {
  const records: ByteRecord[] = [];
  let bytes = 0;
  for await (const { line, record } of input) {
    records.push(record);
    bytes += record.value?.length ?? 0;
    if (bytes > maxBytes || records.length > keyLimits.recordsPerRequest) {
      const limits = `${counted(keyLimits.recordsPerRequest, "record")} and ${counted(maxBytes, "byte")}`;
      throw lineError(line, `An append holds at most ${limits}. Nothing was stored.`);
    }
    if (records.length === max) {
      break;
    }
  }
  return records;
}

/** Prints the key's new version. */
export async function appendAll(
  { signal, terminal }: CommandContext,
  { client, maxBytes }: { readonly client: ClusterClient; readonly maxBytes: number },
  input: AsyncIterable<InputRecord>,
  { appendId, expect, json, max }: KeyOptions & OutputOptions & { expect: string; max?: number },
): Promise<void> {
  const records = await collect(input, maxBytes, max);
  const [first] = records;
  if (!first?.key) {
    throw new CliError("The input has no record to append.", { exitCode: exitCodes.DATA });
  }
  const { keyOn } = await import("millrace/internal");
  const { duplicate = false, version } = await keyOn(client, first.topic, first.key).append(
    records.map(({ headers, value }) => ({ value, headers })),
    { expect, appendId, signal },
  );
  if (json) {
    terminal.out(jsonLine({ topic: first.topic, records: records.length, version, duplicate }));
    return;
  }
  terminal.out(version);
  terminal.note(
    duplicate ? "This append was stored before." : `Appended ${counted(records.length, "record")}.`,
  );
}
