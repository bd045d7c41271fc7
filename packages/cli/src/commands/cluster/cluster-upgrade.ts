// `millrace cluster upgrade`: after all brokers run a new release, what only that release can read
// may be written.

import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { withAdmin } from "../../with-admin.js";

interface UpgradeOptions extends ClientOptions {
  readonly dryRun?: boolean;
}

async function upgrade(context: CommandContext, options: UpgradeOptions): Promise<void> {
  const { terminal, signal } = context;
  const validateOnly = options.dryRun === true;
  const outcome = await withAdmin(context, options, (admin) =>
    admin.quorum.upgrade({ validateOnly, signal }),
  );
  const { from, olderBrokers, to } = outcome;
  const isHeldBack = from === to && olderBrokers.length > 0;
  if (options.json) {
    terminal.out(jsonText({ ...outcome, isDone: !validateOnly && !isHeldBack }));
    return;
  }
  if (isHeldBack) {
    terminal.out(`The cluster's metadata stay at version ${to} until all brokers are upgraded.`);
  } else if (from === to) {
    terminal.out(`The cluster's metadata have version ${to}, the newest that this release knows.`);
  } else if (validateOnly) {
    terminal.out(
      `The cluster's metadata would go from version ${from} to ${to}. A downgrade to a release without that version is impossible afterwards.`,
    );
  } else {
    terminal.out(`The cluster's metadata have version ${to} now. Before it was ${from}.`);
  }
  if (olderBrokers.length > 0) {
    terminal.note(
      `An older release runs at least on broker ${olderBrokers.join(", ")}. Upgrade all brokers first; millrace brokers list shows their releases.`,
    );
  }
}

export const clusterUpgradeCommand: Definition = (command) =>
  command
    .option("--dry-run", "only say what would change")
    .clientOptions()
    .examples(["millrace cluster upgrade --dry-run", "millrace cluster upgrade"])
    .runs(upgrade);
