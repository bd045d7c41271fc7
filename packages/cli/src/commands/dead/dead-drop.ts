// `millrace dead drop TOPIC`: those records are done with. They stay in the topic until retention
// removes them.

import { counted } from "@millrace/runtime";
import { withClient } from "../../client.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import {
  addFilterOptions,
  judgeJobs,
  type LetterFilter,
  narrowed,
  noteSince,
  readLetters,
} from "./letter-filter.js";

interface DropOptions extends ClientOptions, LetterFilter {
  readonly onlySuperseded?: boolean;
  readonly yes?: boolean;
}

async function drop(context: CommandContext, topic: string, options: DropOptions): Promise<void> {
  const { signal, terminal } = context;
  await withClient(context, options, async (client) => {
    const all = await readLetters(client, topic, options, signal);
    const jobs = options.onlySuperseded ? await judgeJobs(client, all, signal) : undefined;
    const pages = narrowed(all, (letter) => jobs?.isSuperseded(letter) ?? true);
    noteSince(context, options);
    let count = 0;
    for await (const { chosen, letters } of pages) {
      await letters.demandFinish(chosen);
      count += chosen.length;
    }
    const question = `Drop ${counted(count, "record")} of ${topic}?`;
    if (count > 0 && !(await isConfirmed(context, options, question, "dropped"))) {
      return;
    }
    for await (const { chosen, letters } of pages) {
      if (chosen.length > 0) {
        await letters.finish(chosen);
      }
    }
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
