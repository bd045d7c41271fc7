// `millrace mirrors alter`, `pause`, `resume` and `delete`.

import type { Admin, ChangeMirrorOptions } from "@millrace/client-admin";
import { usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import {
  addRemoteOptions,
  type RemoteOptions,
  remoteSettings,
  withEitherPassword,
} from "./remote-options.js";
import { waiting, withMirrors } from "./with-mirrors.js";

interface Change {
  readonly name: string;
  /** The result's first word. */
  readonly done: string;
  readonly work: (mirrors: Admin["mirrors"]) => Promise<void>;
}

async function change(
  context: CommandContext,
  options: ClientOptions,
  given: Change,
): Promise<void> {
  const { done, name, work } = given;
  await withMirrors(context, options, work);
  context.terminal.out(options.json ? jsonText({ name }) : `${done} mirror ${name}.`);
}

export const mirrorsAlterCommand: Definition = (command) =>
  command
    .argument("<name>", "a mirror")
    .option("--groups", "copy the offsets of consumer groups")
    .option("--no-groups", "leave the offsets of consumer groups out")
    .option("--schemas", "copy the schemas that the topics use")
    .option("--no-schemas", "leave the schemas out")
    .option("--all-schemas", "copy the subjects of other topics too")
    .with(addRemoteOptions)
    .clientOptions()
    .examples(["millrace mirrors alter orders --bandwidth 10MB"])
    .runs((context, name: string, options: ClientOptions & RemoteOptions & ChangeMirrorOptions) => {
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

export const mirrorsPauseCommand: Definition = (command) =>
  command
    .argument("<name>", "a mirror")
    .clientOptions()
    .examples(["millrace mirrors pause orders"])
    .runs((context, name: string, options: ClientOptions) => {
      const work: Change["work"] = (all) => all.pause(name, { signal: context.signal });
      return change(context, options, { name, done: "Paused", work });
    });

export const mirrorsResumeCommand: Definition = (command) =>
  command
    .argument("<name>", "a mirror")
    .clientOptions()
    .examples(["millrace mirrors resume orders"])
    .runs((context, name: string, options: ClientOptions) => {
      const work: Change["work"] = (all) => all.resume(name, { signal: context.signal });
      return change(context, options, { name, done: "Resumed", work });
    });

export const mirrorsDeleteCommand: Definition = (command) =>
  command
    .argument("<name>", "a mirror")
    .option("-y, --yes", "do not ask")
    .clientOptions()
    .examples(["millrace mirrors delete orders --yes"])
    .runs(async (context, name: string, options: ClientOptions & { readonly yes?: boolean }) => {
      const question = `Delete the mirror ${name}? It can be neither resumed nor reversed.`;
      if (!(await isConfirmed(context, options, question, "deleted"))) {
        return;
      }
      const work: Change["work"] = (all) => all.delete(name, waiting(context));
      await change(context, options, { name, done: "Deleted", work });
    });
