// `millrace partitions elect [TOPIC...]`: preferred leaders, or, by explicit word, any replica that
// is there.

import { usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { assertConfirmable, isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { showRemoval } from "../../terminal/removal.js";
import { withAdmin } from "../../with-admin.js";
import { throwFirstFailure } from "../topics/item-failures.js";
import { addPartitionOption, type PartitionOptions } from "./partition-option.js";

interface ElectOptions extends ClientOptions, PartitionOptions {
  readonly unclean?: boolean;
  readonly yes?: boolean;
}

const QUESTION =
  "Elect replicas that may lack records? Those records are lost, even if complete replicas return later.";

async function electLeaders(
  context: CommandContext,
  topics: readonly string[],
  options: ElectOptions,
): Promise<void> {
  const { terminal, signal } = context;
  const { partition: partitions, unclean = false } = options;
  if (partitions !== undefined && topics.length !== 1) {
    throw usageError("--partition needs one topic.");
  }
  if (unclean) {
    assertConfirmable(context, options);
  }
  const named = topics.length === 0 ? undefined : topics;
  await withAdmin(context, options, async (admin, client) => {
    if (unclean) {
      await showRemoval(context, client, { kind: "uncleanElection", topics: named, partitions });
      if (!(await isConfirmed(context, options, QUESTION, "changed"))) {
        return;
      }
    }
    const results = await admin.electLeaders(unclean ? "unclean" : "preferred", {
      topics: named,
      partitions,
      signal,
    });
    const elected = results.flatMap((item) => (item.ok ? [item] : []));
    if (options.json) {
      terminal.out(jsonText(elected.map(({ ok: _ok, ...item }) => item)));
    } else if (elected.length === 0) {
      terminal.note("No partition got another leader.");
    }
    for (const { topic, partition, leaderId } of options.json ? [] : elected) {
      terminal.out(`${topic}-${partition} is led by broker ${leaderId}.`);
    }
    const failures = results.filter((item) => item.ok || item.error.code !== "ELECTION_NOT_NEEDED");
    await throwFirstFailure(context, client, failures);
  });
}

export const partitionsElectCommand: Definition = (command) =>
  command
    .argument("[topic...]", "only partitions of these topics")
    .option(
      "--unclean",
      "partitions without a leader get any live replica; RECORDS IT LACKS ARE LOST",
    )
    .option("-y, --yes", "do not ask")
    .with(addPartitionOption)
    .clientOptions()
    .examples([
      "millrace partitions elect",
      "millrace partitions elect orders --partition 0 --unclean --yes",
    ])
    .runs(electLeaders);
