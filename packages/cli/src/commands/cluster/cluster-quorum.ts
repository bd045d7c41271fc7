// `millrace cluster quorum`: who decides the cluster's metadata.

import type { QuorumDescription, Voter } from "@millrace/client-admin";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseCount } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { formatCount } from "../../terminal/numbers.js";
import { printTable } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { withAdmin } from "../../with-admin.js";

const ELECTION_LOOKS = 50;
const ELECTION_LOOK_MS = 200;

interface QuorumOptions extends ClientOptions {
  readonly voters?: readonly number[];
}

/** Prints a table of the voters, with each one's lag behind the controller. */
export function printQuorum(
  { terminal }: CommandContext,
  { controllerId, endOffset, voters }: QuorumDescription,
): void {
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
  printTable(terminal, voters, columns);
}

async function showQuorum(context: CommandContext, options: QuorumOptions): Promise<void> {
  const { terminal, signal } = context;
  await withAdmin(context, options, async ({ quorum }, client) => {
    if (options.voters !== undefined) {
      await quorum.alterVoters(options.voters, { signal });
    }
    if (options.voters?.length === 1) {
      terminal.note("One voter becomes three again as soon as three brokers can vote.");
    }
    let description = await quorum.describe({ signal });
    // A controller that is no voter any more resigns, and the new voters elect another.
    const waits = options.voters === undefined ? 0 : ELECTION_LOOKS;
    for (let looks = 0; description.controllerId < 0 && looks < waits; looks++) {
      await client.runtime.clock.sleep(ELECTION_LOOK_MS, signal);
      description = await quorum.describe({ signal });
    }
    if (options.json) {
      terminal.out(jsonText(description));
      return;
    }
    const { controllerId, metadataVersion, term } = description;
    terminal.out(
      `${controllerId < 0 ? "No broker decides" : `Broker ${controllerId} decides`}, in term ${term}. The metadata have version ${metadataVersion}.`,
    );
    printQuorum(context, description);
  });
}

const parseNodes = (text: string): readonly number[] => text.split(",").map(parseCount);

export const clusterQuorumCommand: Definition = (command) =>
  command
    .option(
      "--voters <nodes>",
      "the new voters: three or five node ids, or one in a two-broker cluster",
      parseNodes,
    )
    .clientOptions()
    .examples(["millrace cluster quorum", "millrace cluster quorum --voters 0,1,3"])
    .runs(showQuorum);
