// `millrace keys ...`: one key of a topic with `key.index`.

import type { ConsumerRecord } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { replacedTopicText, throwForKeys } from "@millrace/client-core";
import { type Command, Option } from "commander";
import type { KeyHistory, KeyLog } from "millrace";
import { keyOn } from "millrace/internal";
import { withClient } from "../../client.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parsePositiveCount } from "../../parse.js";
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
  readonly before?: string;
  readonly last?: number;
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
    const { isReplaced } = await client.metadata.topic(topic, { signal }).catch(throwForKeys);
    if (isReplaced === true && !options.json) {
      context.terminal.note(`Warning: ${replacedTopicText(topic)}.`);
    }
    const encode = await createKeyEncoder(client, { topic, signal }, options);
    await use(keyOn(client, topic, encode(key)), client);
  });

async function* pagesOf(
  log: KeyLog,
  { after, before, last, latest }: KeyOptions,
  signal: AbortSignal,
): AsyncGenerator<KeyHistory<ConsumerRecord>> {
  if (latest) {
    const { mayBeIncomplete = false, record, ...rest } = await log.latest({ signal });
    yield { records: record ? [record] : [], hasMore: false, mayBeIncomplete, ...rest };
    return;
  }
  if (last !== undefined || before !== undefined) {
    yield await log.read({ before, last, signal });
    return;
  }
  let page: KeyHistory<ConsumerRecord> | undefined;
  do {
    page = await log.read({ after: page?.version ?? after, limit: PAGE_RECORDS, signal });
    yield page;
  } while (page.hasMore);
}

interface Summary {
  version: string;
  mayBeIncomplete: boolean;
  mayBeOutdated?: boolean | undefined;
  /** The value of --before that gives the earlier records, if there are any. */
  before?: string | undefined;
}

const describeSummary = ({ before, mayBeIncomplete, version }: Summary): string =>
  [
    `Version: ${version}`,
    ...(before === undefined ? [] : [`Earlier records: --before ${before}`]),
    ...(mayBeIncomplete ? [INCOMPLETE] : []),
  ].join("\n");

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
    const summary: Summary = { version: "", mayBeIncomplete: false };
    for await (const page of pagesOf(log, options, signal)) {
      const { hasEarlier, mayBeIncomplete, mayBeOutdated, records, version } = page;
      await printer.write((await decoding?.decode(records)) ?? records);
      summary.version = version;
      summary.mayBeOutdated = mayBeOutdated;
      summary.before = hasEarlier === true ? records[0]?.version : undefined;
      summary.mayBeIncomplete ||= mayBeIncomplete;
    }
    terminal.note(options.json ? jsonLine(summary) : describeSummary(summary));
  });
}

const printVersion = (
  context: CommandContext,
  topic: string,
  key: string,
  options: KeyOptions,
): Promise<void> =>
  withKey(context, { topic, key, options }, async (log) => {
    const { mayBeIncomplete, mayBeOutdated, version } = await log.latest({
      signal: context.signal,
    });
    if (mayBeIncomplete && !options.json) {
      context.terminal.note(INCOMPLETE);
    }
    context.terminal.out(
      options.json ? jsonLine({ topic, key, version, mayBeIncomplete, mayBeOutdated }) : version,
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
    .addOption(
      new Option("--last <count>", "only this many of the newest records")
        .argParser(parsePositiveCount)
        .conflicts(["after", "latest"]),
    )
    .addOption(
      new Option("--before <version>", "only the records in front of this version").conflicts([
        "after",
        "latest",
      ]),
    )
    .option("-f, --format <format>", `${formatNames}, or a template as for consume`)
    .clientOptions()
    .examples([
      "millrace keys read accounts acct-17",
      "millrace keys read accounts acct-17 --last 20",
      "millrace keys read accounts acct-17 --latest --json",
    ])
    .runs(readKey);

export const keysVersionCommand: Definition = (command) =>
  command
    .with(addKeyArguments)
    .clientOptions()
    .examples(["millrace keys version accounts acct-17"])
    .runs(printVersion);
