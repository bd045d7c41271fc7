// `millrace schemas delete`: asks on a terminal, and requires `--yes` elsewhere.

import { isNotFound } from "@millrace/client-schemas/internal";
import { Argument, Command } from "commander";
import type { CommandContext } from "../../context.js";
import { addClientOptions, addExamples } from "../../options.js";
import { parsePositiveCount } from "../../parse.js";
import { confirm } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { type RegistryOptions, withRegistry } from "./with-registry.js";

interface Options extends RegistryOptions {
  readonly permanent?: boolean;
  readonly yes?: boolean;
}

async function remove(
  context: CommandContext,
  subject: string,
  version: number | undefined,
  options: Options,
): Promise<void> {
  const { signal, terminal } = context;
  const { permanent = false } = options;
  const what = `${version === undefined ? "all versions" : `version ${version}`} of ${subject}`;
  const question = permanent
    ? `Permanently delete ${what}? Their records may become unreadable.`
    : `Delete ${what}?`;
  if (options.yes !== true && !(await confirm(context, question))) {
    terminal.note("Nothing was deleted.");
    return;
  }
  const versions = await withRegistry(context, options, async (registry) => {
    if (permanent) {
      // The registry requires a soft deletion first, which may have been done already.
      await registry.delete(subject, { version, signal }).catch((error: unknown) => {
        if (!isNotFound(error)) {
          throw error;
        }
      });
    }
    return registry.delete(subject, { version, permanent, signal });
  });
  terminal.out(options.json ? jsonText({ subject, versions, permanent }) : `Deleted ${what}.`);
}

export function schemasDeleteCommand(context: CommandContext): Command {
  const command = new Command("delete")
    .description("delete a subject, or one version")
    .argument("<subject>", "a subject, such as TOPIC-value")
    .addArgument(
      new Argument("[version]", "a version (default: all)").argParser(parsePositiveCount),
    )
    .option("--permanent", "also remove the schemas, which their records need")
    .option("-y, --yes", "do not ask")
    .action((subject: string, version: number | undefined, options: Options) =>
      remove(context, subject, version, options),
    );
  addClientOptions(command, context);
  return addExamples(command, [
    "millrace schemas delete orders-value 3",
    "millrace schemas delete orders-value --permanent --yes",
  ]);
}
