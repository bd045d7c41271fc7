// `millrace partitions elect [TOPIC...]`: preferred leaders, or, by explicit word, any replica that
// is there.

import { Admin } from "@millrace/client-admin";
import { Argument, Command } from "commander";
import { usageError } from "../../cli-error.js";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { confirm } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { throwFirstFailure } from "../topics/item-failures.js";
import { addPartitionOption, type PartitionOptions } from "./partition-option.js";

interface ElectOptions extends ClientOptions, OutputOptions, PartitionOptions {
  readonly unclean?: boolean;
  readonly yes?: boolean;
}

const QUESTION =
  "Elect replicas that may lack records? Those records are lost, even if complete replicas return later.";

async function electLeaders(
  context: CommandContext,
  topics: readonly string[],
  options: ElectOptions,
): Promise<void> {
  const { terminal, signal } = context;
  const { partition: partitions, unclean = false } = options;
  if (partitions !== undefined && topics.length !== 1) {
    throw usageError("--partition needs one topic.");
  }
  if (unclean && options.yes !== true && !(await confirm(context, QUESTION))) {
    terminal.note("Nothing was changed.");
    return;
  }
  await withClient(context, options, async (client) => {
    const results = await new Admin({ client }).electLeaders(unclean ? "unclean" : "preferred", {
      topics: topics.length === 0 ? undefined : topics,
      partitions,
      signal,
    });
    const elected = results.flatMap((item) => (item.ok ? [item] : []));
    if (options.json) {
      terminal.out(jsonText(elected.map(({ ok: _ok, ...item }) => item)));
    } else if (elected.length === 0) {
      terminal.note("No partition got another leader.");
    }
    for (const { topic, partition, leaderId } of options.json ? [] : elected) {
      terminal.out(`${topic}-${partition} is led by broker ${leaderId}.`);
    }
    const failures = results.filter((item) => item.ok || item.error.code !== "ELECTION_NOT_NEEDED");
    await throwFirstFailure(context, client, failures);
  });
}

export function partitionsElectCommand(context: CommandContext): Command {
  const command = new Command("elect")
    .description("give partitions their preferred leaders, or any that is left")
    .addArgument(new Argument("[topic...]", "only partitions of these topics"))
    .option(
      "--unclean",
      "partitions without a leader get any live replica; RECORDS IT LACKS ARE LOST",
    )
    .option("-y, --yes", "do not ask")
    .action((topics: string[], options: ElectOptions) => electLeaders(context, topics, options));
  addPartitionOption(command);
  addClientOptions(command, context);
  return addExamples(command, [
    "millrace partitions elect",
    "millrace partitions elect orders --partition 0 --unclean --yes",
  ]);
}
