// `millrace cluster rebalance`: shows the balancer's plan, starts it, and follows its progress.

import { Admin, type BalanceDescription } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { Option } from "commander";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import { jsonText } from "../../terminal/json.js";
import { withAdmin } from "../../with-admin.js";
import { balanceText, openMoves, progressLine } from "./balance-text.js";

interface RebalanceOptions extends ClientOptions {
  readonly dryRun?: boolean;
  readonly wait?: boolean;
  readonly cancel?: boolean;
}

const LOOK_EVERY_MS = 1000;

/** Reports the progress until no move runs or is going to start. */
async function follow(context: CommandContext, client: ClusterClient): Promise<BalanceDescription> {
  const { signal, terminal } = context;
  const admin = new Admin({ client });
  for (let shown = ""; ;) {
    await client.runtime.clock.sleep(LOOK_EVERY_MS, signal);
    const balance = await admin.describeBalance({ signal });
    if (balance.runningCount === 0 && (balance.plannedCount === 0 || balance.mode === "off")) {
      return balance;
    }
    if (progressLine(balance) !== shown) {
      shown = progressLine(balance);
      terminal.note(shown);
    }
  }
}

async function rebalance(context: CommandContext, options: RebalanceOptions): Promise<void> {
  const { signal, terminal } = context;
  const { cancel, dryRun, json, wait } = options;
  await withAdmin(context, options, async (admin, client) => {
    let balance = await admin.rebalance({ cancel, dryRun, signal });
    if (wait === true && openMoves(balance) > 0) {
      if (!json) {
        terminal.out(`${balanceText(context, balance)}\n`);
      }
      balance = await follow(context, client);
      // Moves remain if another operator has cancelled the rebalance.
      context.exitCode = openMoves(balance) > 0 ? exitCodes.FAILURE : exitCodes.OK;
    }
    terminal.out(json ? jsonText(balance) : balanceText(context, balance));
    if (cancel === true && balance.mode === "on") {
      terminal.note("The balancer goes on: `millrace config set balancer.enable=false` stops it.");
    }
  });
}

export const clusterRebalanceCommand: Definition = (command) =>
  command
    .option("--dry-run", "only show the plan and the progress")
    .addOption(new Option("--wait", "until all moves are complete").conflicts("dryRun"))
    .addOption(new Option("--cancel", "start no further moves").conflicts(["dryRun", "wait"]))
    .clientOptions()
    .examples(["millrace cluster rebalance --dry-run", "millrace cluster rebalance --wait"])
    .runs(rebalance);
