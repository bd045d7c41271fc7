// `millrace cluster recover DIR`: a majority of the voters is permanently lost, and one survivor
// continues.

import { type RecoveredQuorum, recoverQuorum } from "@millrace/controller";
import { silentLogger } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { rememberOwner } from "@millrace/server/internal";
import { Argument, Command } from "commander";
import { usageError } from "../../cli-error.js";
import type { CommandContext } from "../../context.js";
import { addExamples, addJsonOption, type OutputOptions } from "../../options.js";
import { confirm } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { counted } from "../../terminal/numbers.js";

interface RecoverOptions extends OutputOptions {
  readonly apply?: boolean;
  readonly yes?: boolean;
}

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
  if (options.apply === true && options.yes !== true) {
    if (!terminal.isInteractive) {
      throw usageError("This needs a confirmation.", "Add --yes to do it without being asked.");
    }
    const question = `Are the other voters permanently lost? Broker ${plan.nodeId} becomes the only voter; doing this on two brokers splits the cluster.`;
    if (!(await confirm(context, question))) {
      terminal.note("Nothing was changed.");
      return;
    }
  }
  const outcome = options.apply === true ? await run(true) : plan;
  if (options.json) {
    terminal.out(jsonText(outcome));
  } else if (outcome.isApplied) {
    terminal.out(
      `${terminal.colors.green("✓")} Broker ${plan.nodeId} decides alone from its next start on. Start it first, then the others.`,
    );
  } else {
    terminal.note(
      "Nothing was changed. Inspect all surviving brokers, and add --apply on the one with the highest epoch, and of those the highest offset.",
    );
  }
}

export function clusterRecoverCommand(context: CommandContext): Command {
  const command = new Command("recover")
    .description(
      "make one broker the only voter, after a majority of the voters is permanently lost",
    )
    .addArgument(new Argument("<dir>", "its data directory; the broker must be stopped"))
    .option("--apply", "do it; without this the command only shows what the broker knows")
    .option("-y, --yes", "do not ask")
    .action((path: string, options: RecoverOptions) => recover(context, path, options));
  addJsonOption(command, context);
  return addExamples(command, [
    "millrace cluster recover /var/lib/millrace",
    "millrace cluster recover /var/lib/millrace --apply",
  ]);
}
