// During a rolling upgrade the controller may run an earlier release. That release does not know
// which data needs a newer `metadata.version`, and would store it unchecked. So the node that
// forwards a command decides it on its own image first.

import type { MetadataImage } from "../image/metadata-image.js";
import { NEWEST_KNOWN } from "../image/metadata-version.js";
import type { CommandContext, CommandHandler } from "./command.js";
import { type CommandName, commands } from "./index.js";
import { withRequiredVersion } from "./required-version.js";

/** The commands that can store the first data of a feature. */
const raisingCommands: ReadonlySet<CommandName> = new Set([
  "alterAcls",
  "alterConfigs",
  "alterGroupConfig",
  "alterMirror",
  "beginRestore",
  "createToken",
  "createTopics",
  "enableAppendIds",
  "enableFailurePages",
  "enableSchedules",
  "enableParkedJobs",
  "enableQueuesAndStreams",
  "enableRecordIds",
  "enableRemovedJobs",
  "requestBackup",
]);

/** Returns why the command must not go to the controller of `context`. */
export function olderControllerProblem(
  image: MetadataImage,
  { name, request }: { readonly name: CommandName; readonly request: unknown },
  context: CommandContext,
): { readonly error: "POLICY_VIOLATION"; readonly message: string } | undefined {
  const known = image.brokers.get(context.controllerId)?.maxMetadataVersion ?? NEWEST_KNOWN;
  if (known >= NEWEST_KNOWN || !raisingCommands.has(name)) {
    return undefined;
  }
  const handler = commands[name] as CommandHandler<unknown, unknown>;
  const outcome = handler(image, request, context);
  const records = outcome.ok ? withRequiredVersion(image, outcome.records) : [];
  return "error" in records ? records : undefined;
}
