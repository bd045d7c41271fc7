// `millrace cluster recover DIR`: a majority of the voters is permanently lost, and one survivor
// continues.

import { type RecoveredQuorum, recoverQuorum } from "@millrace/controller";
import { counted, silentLogger } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { rememberOwner } from "@millrace/server/internal";
import type { Definition, OutputOptions } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";

interface RecoverOptions extends OutputOptions {
  readonly apply?: boolean;
  readonly yes?: boolean;
}

const NEXT_STEPS = [
  "Start this broker, then the other survivors, then a new broker for each lost one.",
  "Run millrace cluster health, which names the lost brokers, and any partition without a leader.",
  "If such a partition waits for a lost broker, accept the loss of what only that had: millrace partitions elect --unclean",
  "Move the replicas of each lost broker: millrace brokers drain ID",
  "When they have moved, forget each lost broker: millrace brokers remove ID",
];

function describe(context: CommandContext, quorum: RecoveredQuorum): void {
  const { clusterId, endOffset, epoch, lastChangeMs, nodeId, topicCount, voters } = quorum;
  const { terminal } = context;
  const since =
    lastChangeMs < 0 ? "" : ` The last change is of ${new Date(lastChangeMs).toISOString()}.`;
  terminal.out(
    `Broker ${nodeId} of cluster ${clusterId} knows ${counted(topicCount, "topic")}, up to epoch ${epoch}, offset ${endOffset}.${since}`,
  );
  terminal.out(
    voters.length === 0
      ? "Another broker decided alone."
      : `The voters were ${voters.join(", ")}. Whatever a majority of them confirmed and this broker lacks is lost.`,
  );
}

async function recover(
  context: CommandContext,
  path: string,
  options: RecoverOptions,
): Promise<void> {
  const { terminal } = context;
  const runtime = createNodeRuntime({ logger: silentLogger });
  const restoreOwner = await rememberOwner(path);
  const run = (apply: boolean) => recoverQuorum({ runtime, path, apply }).finally(restoreOwner);
  const plan = await run(false);
  if (options.json !== true) {
    describe(context, plan);
  }
  const question = `Are the other voters permanently lost? Broker ${plan.nodeId} becomes the only voter; doing this on two brokers splits the cluster.`;
  if (options.apply === true && !(await isConfirmed(context, options, question, "changed"))) {
    return;
  }
  const outcome = options.apply === true ? await run(true) : plan;
  if (options.json) {
    terminal.out(jsonText(outcome));
  } else if (outcome.isApplied) {
    terminal.out(
      `${terminal.colors.green("✓")} Broker ${plan.nodeId} decides alone from its next start on. To take writes again:`,
    );
    for (const [index, step] of NEXT_STEPS.entries()) {
      terminal.out(`  ${index + 1}. ${step}`);
    }
  } else {
    terminal.note(
      "Nothing was changed. Inspect all surviving brokers, and add --apply on the one with the highest epoch, and of those the highest offset.",
    );
  }
}

export const clusterRecoverCommand: Definition = (command) =>
  command
    .argument("<dir>", "its data directory; the broker must be stopped")
    .option("--apply", "do it; without this the command only shows what the broker knows")
    .option("-y, --yes", "do not ask")
    .jsonOption()
    .examples([
      "millrace cluster recover /var/lib/millrace",
      "millrace cluster recover /var/lib/millrace --apply",
    ])
    .runs(recover);
