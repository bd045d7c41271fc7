// `millrace dead drop TOPIC`: those records are done with. They stay in the topic until retention
// removes them.

import { settleLetters } from "@millrace/client-consumer";
import { counted } from "@millrace/runtime";
import { withClient } from "../../client.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import {
  addFilterOptions,
  type FilterOptions,
  filterOf,
  noteSince,
  ofLetters,
} from "./letter-filter.js";

interface DropOptions extends ClientOptions, FilterOptions {
  readonly onlySuperseded?: boolean;
  readonly yes?: boolean;
}

async function drop(context: CommandContext, topic: string, options: DropOptions): Promise<void> {
  const { signal, terminal } = context;
  await withClient(context, options, async (client) => {
    const source = { client, topic, signal };
    const query = {
      action: options.onlySuperseded ? "dropSuperseded" : "drop",
      filter: filterOf(options),
    } as const;
    const plan = await ofLetters(source, settleLetters(source, { ...query, isDryRun: true }));
    noteSince(context, options);
    const question = `Drop ${counted(plan.count, "record")} of ${topic}?`;
    if (plan.count > 0 && !(await isConfirmed(context, options, question, "dropped"))) {
      return;
    }
    const count = plan.count > 0 ? (await settleLetters(source, { ...query, plan })).count : 0;
    terminal.out(
      options.json ? jsonText({ topic, dropped: count }) : `Dropped ${counted(count, "record")}.`,
    );
  });
}

export const deadDropCommand: Definition = (command) =>
  command
    .argument("<topic>", "a dead-letter topic")
    .option(
      "--only-superseded",
      "only the failed jobs that a newer job with the same id supersedes",
    )
    .option("-y, --yes", "do not ask")
    .with(addFilterOptions)
    .clientOptions()
    .examples(["millrace dead drop payments-dead --since 1h --yes"])
    .runs(drop);
