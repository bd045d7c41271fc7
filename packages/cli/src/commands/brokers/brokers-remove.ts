// `millrace brokers remove NODE`

import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseCount } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { withAdmin } from "../../with-admin.js";

async function removeBroker(
  context: CommandContext,
  nodeId: number,
  options: ClientOptions,
): Promise<void> {
  const { terminal, signal } = context;
  await withAdmin(context, options, (admin) => admin.unregisterBroker(nodeId, { signal }));
  terminal.out(options.json ? jsonText({ nodeId }) : `The cluster has forgotten broker ${nodeId}.`);
}

export const brokersRemoveCommand: Definition = (command) =>
  command
    .argument("<node>", "the broker's number", parseCount)
    .clientOptions()
    .examples(["millrace brokers remove 3"])
    .runs(removeBroker);
