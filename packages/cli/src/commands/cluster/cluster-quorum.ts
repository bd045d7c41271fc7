// `millrace cluster quorum`: who decides the cluster's metadata.

import { Admin, type QuorumDescription, type Voter } from "@millrace/client-admin";
import { Command } from "commander";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { parseCount } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { formatCount } from "../../terminal/numbers.js";
import { type Column, renderTable } from "../../terminal/table.js";

interface QuorumOptions extends ClientOptions, OutputOptions {
  readonly voters?: readonly number[];
}

/** Returns a table of the voters, with each one's lag behind the controller. */
export function quorumTable(
  { terminal }: CommandContext,
  { controllerId, endOffset, voters }: QuorumDescription,
): string {
  const behind = ({ flushedOffset }: Voter): string =>
    flushedOffset < 0 ? "?" : formatCount(endOffset - flushedOffset);
  const columns: readonly Column<Voter>[] = [
    { title: "Voter", value: ({ nodeId }) => String(nodeId), align: "right" },
    { title: "Role", value: ({ nodeId }) => (nodeId === controllerId ? "controller" : "follower") },
    { title: "Behind", value: behind, align: "right" },
    {
      title: "LastHeard",
      value: ({ silentMs }) => (silentMs < 0 ? "never" : `${(silentMs / 1000).toFixed(1)} s ago`),
      align: "right",
    },
  ];
  return renderTable(voters, columns, { colors: terminal.colors, width: terminal.columns });
}

async function showQuorum(context: CommandContext, options: QuorumOptions): Promise<void> {
  const { terminal, signal } = context;
  await withClient(context, options, async (client) => {
    const { quorum } = new Admin({ client });
    if (options.voters !== undefined) {
      await quorum.alterVoters(options.voters, { signal });
    }
    const description = await quorum.describe({ signal });
    if (options.json) {
      terminal.out(jsonText(description));
      return;
    }
    const { controllerId, metadataVersion, term } = description;
    terminal.out(
      `${controllerId < 0 ? "No broker decides" : `Broker ${controllerId} decides`}, in term ${term}. The metadata have version ${metadataVersion}.`,
    );
    terminal.out(quorumTable(context, description));
  });
}

const parseNodes = (text: string): readonly number[] => text.split(",").map(parseCount);

export function clusterQuorumCommand(context: CommandContext): Command {
  const command = new Command("quorum")
    .description("show which brokers vote on the cluster's metadata, or change them")
    .option(
      "--voters <nodes>",
      "the new voters: three or five node ids, or one in a two-broker cluster",
      parseNodes,
    )
    .action((options: QuorumOptions) => showQuorum(context, options));
  addClientOptions(command, context);
  return addExamples(command, [
    "millrace cluster quorum",
    "millrace cluster quorum --voters 0,1,3",
  ]);
}
