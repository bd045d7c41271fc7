// `millrace streams reset NAME`

import {
  describeApplication,
  internalTopicsOf,
  resetApplication,
} from "@millrace/streams/internal";
import { withClient } from "../../client.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { assertConfirmable, isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { showRemoval } from "../../terminal/removal.js";

interface ResetOptions extends ClientOptions {
  readonly keepOffsets?: boolean;
  readonly yes?: boolean;
}

async function reset(context: CommandContext, name: string, options: ResetOptions): Promise<void> {
  const { signal, terminal } = context;
  const { keepOffsets = false } = options;
  const outcome = keepOffsets
    ? "Its next start continues at its offsets, without the records that wait in its keyBy topics."
    : "Its next start reads all inputs again, and repeats its output.";
  const question = `${outcome} Delete the state of ${name}?`;
  assertConfirmable(context, options);
  await withClient(context, options, async (client) => {
    const application = await describeApplication(client, name, { signal });
    const { foreign, own } = await internalTopicsOf(client, application, { signal });
    await showRemoval(context, client, { kind: "deleteTopics", topics: own });
    if (!keepOffsets) {
      await showRemoval(context, client, { kind: "releaseHolds", group: name });
    }
    for (const topic of foreign) {
      terminal.note(`The topic ${topic} stays, because the application has not created it.`);
    }
    if (await isConfirmed(context, options, question, "deleted")) {
      const deletedTopics = await resetApplication(client, name, { keepOffsets, signal });
      terminal.out(
        options.json ? jsonText({ name, deletedTopics, keepOffsets }) : `Reset ${name}. ${outcome}`,
      );
    }
  });
}

export const streamsResetCommand: Definition = (command) =>
  command
    .argument("<name>", "a stream application")
    .option("--keep-offsets", "continue at the committed offsets of the streams, with empty state")
    .option("-y, --yes", "do not ask")
    .clientOptions()
    .examples(["millrace streams reset revenue --yes"])
    .runs(reset);
