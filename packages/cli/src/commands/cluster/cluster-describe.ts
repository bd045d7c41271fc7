// `millrace cluster describe`

import { Admin } from "@millrace/client-admin";
import { isMillraceError } from "@millrace/protocol";
import { Command } from "commander";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { jsonText } from "../../terminal/json.js";
import { escapeControls } from "../../terminal/text.js";
import { brokerTable } from "../brokers/broker-table.js";
import { healthLines } from "./cluster-health.js";
import { quorumTable } from "./cluster-quorum.js";

interface DescribeOptions extends ClientOptions, OutputOptions {}

/** A broker of an earlier release has no quorum to describe. */
function noQuorum(error: unknown): null {
  if (isMillraceError(error) && error.code === "UNSUPPORTED_VERSION") {
    return null;
  }
  throw error;
}

async function describeCluster(context: CommandContext, options: DescribeOptions): Promise<void> {
  const { terminal, signal } = context;
  const { cluster, quorum } = await withClient(context, options, async (client) => {
    const admin = new Admin({ client });
    const described = await admin.describeCluster({ signal });
    return { cluster: described, quorum: await admin.quorum.describe({ signal }).catch(noQuorum) };
  });
  if (options.json) {
    terminal.out(jsonText({ ...cluster, quorum }));
    return;
  }
  const { colors } = terminal;
  const line = (name: string, value: string): void =>
    terminal.out(`${colors.bold(`${name}:`.padEnd(12))} ${value}`);
  line("Cluster", escapeControls(cluster.clusterId));
  line("Topics", `${cluster.topicCount}, with ${cluster.partitionCount} partitions`);
  terminal.out("");
  terminal.out(brokerTable(context, cluster));
  terminal.out("");
  if (quorum !== null && quorum.voters.length > 0) {
    terminal.out(quorumTable(context, quorum));
    terminal.out("");
  }
  for (const problem of healthLines(context, cluster)) {
    terminal.out(problem);
  }
}

export function clusterDescribeCommand(context: CommandContext): Command {
  const command = new Command("describe")
    .description("show the cluster's id, brokers, controller and problems")
    .action((options: DescribeOptions) => describeCluster(context, options));
  addClientOptions(command, context);
  return addExamples(command, ["millrace cluster describe"]);
}
