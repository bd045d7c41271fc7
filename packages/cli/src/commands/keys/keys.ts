// `millrace keys ...`: one key of a topic with `key.index`.

import type { ConsumerRecord } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { type Command, Option } from "commander";
import type { KeyHistory, KeyLog } from "millrace";
import { keyOn } from "millrace/internal";
import { withClient } from "../../client.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonLine } from "../../terminal/json.js";
import { compileRecordFormat, formatNames } from "../../terminal/record-template.js";
import { RecordDecoding } from "../consume/record-decoding.js";
import { createPrinter } from "../consume/record-printer.js";
import { createKeyEncoder } from "../produce/record-encoding.js";

const PAGE_RECORDS = 1_000;
const INCOMPLETE =
  "Warning: retention, a trim, compaction or a repair can have removed records of this key.";

interface KeyOptions extends ClientOptions {
  readonly raw?: boolean;
  readonly after?: string;
  readonly latest?: boolean;
  readonly format?: string;
}

const withKey = (
  context: CommandContext,
  { key, options, topic }: { topic: string; key: string; options: KeyOptions },
  use: (log: KeyLog, client: ClusterClient) => Promise<void>,
): Promise<void> =>
  withClient(context, options, async (client) => {
    const { signal } = context;
    await client.metadata.topic(topic, { signal });
    const encode = await createKeyEncoder(client, { topic, signal }, options);
    await use(keyOn(client, topic, encode(key)), client);
  });

async function* pagesOf(
  log: KeyLog,
  { after, latest }: KeyOptions,
  signal: AbortSignal,
): AsyncGenerator<KeyHistory<ConsumerRecord>> {
  if (latest) {
    const { mayBeIncomplete = false, record, version } = await log.latest({ signal });
    yield { records: record ? [record] : [], version, hasMore: false, mayBeIncomplete };
    return;
  }
  let page: KeyHistory<ConsumerRecord> | undefined;
  do {
    page = await log.read({ after: page?.version ?? after, limit: PAGE_RECORDS, signal });
    yield page;
  } while (page.hasMore);
}

function readKey(
  context: CommandContext,
  topic: string,
  key: string,
  options: KeyOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const name = options.format ?? (options.json ? "json" : "value");
  const printer = createPrinter(
    context,
    compileRecordFormat(name, { escapesControls: terminal.isTerminal }),
  );
  return withKey(context, { topic, key, options }, async (log, client) => {
    const decoding = options.raw ? undefined : new RecordDecoding(context, client);
    const summary = { version: "", mayBeIncomplete: false };
    for await (const { mayBeIncomplete, records, version } of pagesOf(log, options, signal)) {
      await printer.write((await decoding?.decode(records)) ?? records);
      summary.version = version;
      summary.mayBeIncomplete ||= mayBeIncomplete;
    }
    const warning = summary.mayBeIncomplete ? `\n${INCOMPLETE}` : "";
    terminal.note(options.json ? jsonLine(summary) : `Version: ${summary.version}${warning}`);
  });
}

const printVersion = (
  context: CommandContext,
  topic: string,
  key: string,
  options: KeyOptions,
): Promise<void> =>
  withKey(context, { topic, key, options }, async (log) => {
    const { mayBeIncomplete, version } = await log.latest({ signal: context.signal });
    if (mayBeIncomplete && !options.json) {
      context.terminal.note(INCOMPLETE);
    }
    context.terminal.out(
      options.json ? jsonLine({ topic, key, version, mayBeIncomplete }) : version,
    );
  });

const addKeyArguments = (command: Command): Command =>
  command
    .argument("<topic>", "a topic with key.index")
    .argument("<key>", "the key; JSON if the topic's keys have a registered schema")
    .option("--raw", "do not use the topic's registered schemas");

export const keysReadCommand: Definition = (command) =>
  command
    .with(addKeyArguments)
    .option("--after <version>", "only the records behind this version")
    .addOption(new Option("--latest", "only the last record").conflicts("after"))
    .option("-f, --format <format>", `${formatNames}, or a template as for consume`)
    .clientOptions()
    .examples([
      "millrace keys read accounts acct-17",
      "millrace keys read accounts acct-17 --latest --json",
    ])
    .runs(readKey);

export const keysVersionCommand: Definition = (command) =>
  command
    .with(addKeyArguments)
    .clientOptions()
    .examples(["millrace keys version accounts acct-17"])
    .runs(printVersion);
