// `millrace schemas delete`: asks on a terminal, and requires `--yes` elsewhere.

import { isNotFound } from "@millrace/client-schemas";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parsePositiveCount } from "../../parse.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { withRegistry } from "./with-registry.js";

interface Options extends ClientOptions {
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
  if (!(await isConfirmed(context, options, question, "deleted"))) {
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

export const schemasDeleteCommand: Definition = (command) =>
  command
    .argument("<subject>", "a subject, such as TOPIC-value")
    .argument("[version]", "a version (default: all)", parsePositiveCount)
    .option("--permanent", "also remove the schemas, which their records need")
    .option("-y, --yes", "do not ask")
    .clientOptions()
    .examples([
      "millrace schemas delete orders-value 3",
      "millrace schemas delete orders-value --permanent --yes",
    ])
    .runs(remove);
