// `millrace config describe [WORD...]`: what the configuration keys of brokers and topics mean.
// Asks no broker.

import { nearestOf } from "@millrace/client-core";
import { CliError } from "../../cli-error.js";
import type { Definition, OutputOptions } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { configText } from "../../terminal/config-text.js";
import { jsonText } from "../../terminal/json.js";
import { wrapWords } from "../../terminal/text.js";
import {
  brokerKeys,
  type ConfigScope,
  clusterKeys,
  clusterOnlyKeys,
  type DescribedKey,
  topicKeyHint,
  topicKeys,
} from "./config-keys.js";

interface DescribeOptions extends OutputOptions {
  readonly topics?: boolean;
  readonly broker?: boolean;
  readonly cluster?: boolean;
}

const headings: Readonly<Record<ConfigScope, string>> = {
  topic: "Topics: millrace topics create|alter NAME --set KEY=VALUE",
  broker: "Brokers: millrace start --set KEY=VALUE",
  cluster: "The running cluster: millrace config set KEY=VALUE",
};

const INDENT = "    ";

function printKey({ terminal }: CommandContext, described: DescribedKey): void {
  const { colors, columns } = terminal;
  const { choices, documentation, example, key } = described;
  terminal.out(`  ${colors.bold(key)} = ${configText(described.default, described)}`);
  const width = columns === undefined ? undefined : columns - INDENT.length;
  for (const line of wrapWords(documentation, width)) {
    terminal.out(`${INDENT}${line}`);
  }
  const values =
    choices === undefined ? `such as ${configText(example, described)}` : choices.join(" | ");
  terminal.out(`${INDENT}${colors.dim(values)}`);
}

function describeConfig(
  context: CommandContext,
  words: readonly string[],
  options: DescribeOptions,
): void {
  const { terminal } = context;
  const chosen = [
    ...(options.topics ? topicKeys : []),
    ...(options.broker ? brokerKeys : []),
    ...(options.cluster ? clusterKeys : []),
  ];
  const described = chosen.length > 0 ? chosen : [...topicKeys, ...brokerKeys, ...clusterOnlyKeys];
  const isOfTopics = described.every(({ scope }) => scope === "topic");
  const wanted = described.filter(
    ({ key }) => words.length === 0 || words.some((word) => key.includes(word)),
  );
  if (wanted.length === 0) {
    throw new CliError(`No key has ${words.map((word) => `"${word}"`).join(" or ")} in its name.`, {
      hint:
        (isOfTopics ? words.map(topicKeyHint).find(Boolean) : undefined) ??
        similarKey(words, described) ??
        "`millrace config describe` lists all of them.",
    });
  }
  if (options.json) {
    terminal.out(jsonText(wanted));
    return;
  }
  for (const scope of ["topic", "broker", "cluster"] as const) {
    const keys = wanted.filter((key) => key.scope === scope);
    if (keys.length > 0) {
      terminal.out(`${scope === wanted[0]?.scope ? "" : "\n"}${headings[scope]}\n`);
    }
    for (const key of keys) {
      printKey(context, key);
    }
  }
}

function similarKey(
  words: readonly string[],
  described: readonly DescribedKey[],
): string | undefined {
  const keys = described.map(({ key }) => key.split("."));
  const [similar] = words.flatMap((word) => {
    const beginnings = keys.map((parts) => parts.slice(0, word.split(".").length).join("."));
    return nearestOf(word, beginnings) ?? [];
  });
  return similar === undefined ? undefined : `Did you mean ${similar}?`;
}

export const configDescribeCommand: Definition = (command) =>
  command
    .argument("[word...]", "only keys with one of these in their names")
    .option("--topics", "only keys of topics")
    .option("--broker", "only keys of brokers")
    .option("--cluster", "only settings that change without a restart")
    .jsonOption()
    .examples([
      "millrace config describe retention",
      "millrace config describe --topics",
      "millrace config describe --broker --json",
    ])
    .runs(describeConfig);
