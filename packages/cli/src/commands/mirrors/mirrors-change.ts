// `millrace mirrors alter`, `pause`, `resume` and `delete`.

import type { Admin, ChangeMirrorOptions } from "@millrace/client-admin";
import { Command } from "commander";
import { usageError } from "../../cli-error.js";
import type { CommandContext } from "../../context.js";
import { addClientOptions, addExamples } from "../../options.js";
import { confirm } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import {
  addRemoteOptions,
  type RemoteOptions,
  remoteSettings,
  withEitherPassword,
} from "./remote-options.js";
import { nameArgument, type Options, waiting, withMirrors } from "./with-mirrors.js";

interface Change {
  readonly name: string;
  /** The result's first word. */
  readonly done: string;
  readonly work: (mirrors: Admin["mirrors"]) => Promise<void>;
}

async function change(context: CommandContext, options: Options, given: Change): Promise<void> {
  const { done, name, work } = given;
  await withMirrors(context, options, work);
  context.terminal.out(options.json ? jsonText({ name }) : `${done} mirror ${name}.`);
}

export function mirrorsAlterCommand(context: CommandContext): Command {
  const command = new Command("alter")
    .description("change a mirror's credentials, its bandwidth limit, or what it copies")
    .addArgument(nameArgument())
    .option("--groups", "copy the offsets of consumer groups")
    .option("--no-groups", "leave the offsets of consumer groups out")
    .option("--schemas", "copy the schemas that the topics use")
    .option("--no-schemas", "leave the schemas out")
    .option("--all-schemas", "copy the subjects of other topics too")
    .action((name: string, options: Options & RemoteOptions & ChangeMirrorOptions) => {
      const { allSchemas, groups, schemas } = options;
      const settings = { ...remoteSettings(options), allSchemas, groups, schemas };
      if (Object.values(settings).every((value) => value === undefined)) {
        throw usageError(
          "Nothing is to be changed.",
          "Give --bandwidth, --no-schemas, --no-groups, or the new login and certificates.",
        );
      }
      const work: Change["work"] = (all) =>
        withEitherPassword(settings, (tried) =>
          all.alter(name, { ...tried, signal: context.signal }),
        );
      return change(context, options, { name, done: "Changed", work });
    });
  addClientOptions(addRemoteOptions(command), context);
  return addExamples(command, ["millrace mirrors alter orders --bandwidth 10MB"]);
}

export function mirrorsPauseCommand(context: CommandContext): Command {
  const command = new Command("pause")
    .description("stop copying; the topics stay read-only")
    .addArgument(nameArgument())
    .action((name: string, options: Options) => {
      const work: Change["work"] = (all) => all.pause(name, { signal: context.signal });
      return change(context, options, { name, done: "Paused", work });
    });
  addClientOptions(command, context);
  return addExamples(command, ["millrace mirrors pause orders"]);
}

export function mirrorsResumeCommand(context: CommandContext): Command {
  const command = new Command("resume")
    .description("continue a mirror, or cancel its planned promotion")
    .addArgument(nameArgument())
    .action((name: string, options: Options) => {
      const work: Change["work"] = (all) => all.resume(name, { signal: context.signal });
      return change(context, options, { name, done: "Resumed", work });
    });
  addClientOptions(command, context);
  return addExamples(command, ["millrace mirrors resume orders"]);
}

export function mirrorsDeleteCommand(context: CommandContext): Command {
  const command = new Command("delete")
    .description("delete a mirror; its topics stay and become writable")
    .addArgument(nameArgument())
    .option("-y, --yes", "do not ask")
    .action(async (name: string, options: Options & { readonly yes?: boolean }) => {
      const question = `Delete the mirror ${name}? It can be neither resumed nor reversed.`;
      if (options.yes !== true && !(await confirm(context, question))) {
        context.terminal.note("Nothing was deleted.");
        return;
      }
      const work: Change["work"] = (all) => all.delete(name, waiting(context));
      await change(context, options, { name, done: "Deleted", work });
    });
  addClientOptions(command, context);
  return addExamples(command, ["millrace mirrors delete orders --yes"]);
}
