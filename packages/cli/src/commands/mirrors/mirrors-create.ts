// `millrace mirrors create TOPICS --from URL`.

import { Option } from "commander";
import { usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseCount } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import {
  addRemoteOptions,
  type RemoteOptions,
  remoteSettings,
  withEitherPassword,
} from "./remote-options.js";
import { noteText, waiting, withMirrors } from "./with-mirrors.js";

interface CreateOptions extends ClientOptions, RemoteOptions {
  readonly from?: string;
  readonly to?: string;
  readonly name?: string;
  readonly last?: number;
  readonly once?: boolean;
  readonly groups: boolean;
  readonly schemas: boolean;
  readonly allSchemas?: boolean;
  readonly usedSchemas?: boolean;
}

async function create(
  context: CommandContext,
  topics: string,
  options: CreateOptions,
): Promise<void> {
  const { allSchemas, from, groups, last, name = topics, once, to } = options;
  const schemas = options.usedSchemas === true ? ("used" as const) : options.schemas;
  if ((from === undefined) === (to === undefined)) {
    throw usageError("A mirror needs either --from URL or --to kafka://HOST:PORT.");
  }
  const settings = { ...remoteSettings(options), from, to, topics, last, once, groups, schemas };
  const printed = new Set<string>();
  const wait = waiting(context, printed);
  const onWarning = (message: string): void => {
    printed.add(noteText(message));
    context.terminal.note(noteText(message));
  };
  await withMirrors(context, options, async (all) => {
    await withEitherPassword(settings, (tried) =>
      all.create(name, { ...tried, allSchemas, onWarning, ...wait }),
    );
    const mirrors = await all.list({ signal: context.signal });
    mirrors.filter((mirror) => mirror.name === name).forEach(wait.onProgress);
  });
  const text = once
    ? `Copied ${topics} from ${from}. The copy is writable.`
    : `Created mirror ${name}. \`millrace mirrors list\` shows its lag.`;
  context.terminal.out(options.json ? jsonText({ name }) : text);
}

export const mirrorsCreateCommand: Definition = (command) =>
  command
    .argument("<topics>", "a topic, or a pattern with * and ?")
    .option("--from <url>", "the source: wss://HOST, kafka://HOST:PORT or kafka+tls://HOST:PORT")
    .option("--to <url>", "send this cluster's topics to Apache Kafka instead")
    .option("--name <name>", "the mirror's name, if it shall differ from <topics>")
    .option("--last <count>", "begin each partition this many offsets before its end", parseCount)
    .option("--once", "copy the present records into writable topics, and end")
    .option("--no-groups", "leave the offsets of consumer groups out")
    .option("--no-schemas", "leave the schemas out")
    .addOption(
      new Option("--used-schemas", "copy only the schemas that the topics use").conflicts(
        "schemas",
      ),
    )
    .option("--all-schemas", "copy the subjects of other topics too (the default)")
    .with(addRemoteOptions)
    .clientOptions()
    .examples([
      "millrace mirrors create orders --from wss://eu.example.com",
      "millrace mirrors create 'shop.*' --from kafka://kafka.example.com:9092",
      "millrace mirrors create orders --from wss://prod --last 10000 --once",
      "millrace mirrors create orders --to kafka://kafka.example.com:9092",
    ])
    .runs(create);
