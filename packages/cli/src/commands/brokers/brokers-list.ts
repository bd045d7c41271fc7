// `millrace brokers list`

import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { withAdmin } from "../../with-admin.js";
import { brokerTable } from "./broker-table.js";

async function listBrokers(context: CommandContext, options: ClientOptions): Promise<void> {
  const { terminal, signal } = context;
  const cluster = await withAdmin(context, options, (admin) => admin.describeCluster({ signal }));
  terminal.out(options.json ? jsonText(cluster.brokers) : brokerTable(context, cluster));
}

export const brokersListCommand: Definition = (command) =>
  command.clientOptions().examples(["millrace brokers list"]).runs(listBrokers);
