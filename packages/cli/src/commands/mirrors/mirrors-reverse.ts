// `millrace mirrors reverse NAME`: the old source follows the cluster that took over.

import { isMillraceError, pasteable } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { CliError, usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { isRemovalAccepted } from "../../terminal/removal.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import {
  addRemoteOptions,
  type RemoteOptions,
  remoteSettings,
  withEitherPassword,
} from "./remote-options.js";
import { noteText, waiting, withMirrors } from "./with-mirrors.js";

interface ReverseOptions extends ClientOptions, RemoteOptions {
  readonly yes?: boolean;
  readonly from?: string;
}

/** Without `--from` the command is at the promoted cluster, whose mirror names the old source. */
async function oldSource(
  context: CommandContext,
  name: string,
  options: ClientOptions,
): Promise<string> {
  const mirrors = await withMirrors(context, options, (all) =>
    all.list({ signal: context.signal }),
  );
  const mirror = mirrors.find((each) => each.name === name);
  if (mirror?.state !== "promoted") {
    throw usageError(
      `This cluster has no promoted mirror ${name}.`,
      "On the old source, add --from with the address of the cluster that took over.",
    );
  }
  if (mirror.address.startsWith("kafka")) {
    throw usageError(
      "Apache Kafka cannot follow with equal offsets.",
      `Send new topics there instead: ${pasteable`millrace mirrors create TOPICS --to ${mirror.address}`}`,
    );
  }
  return mirror.address;
}

async function reverse(
  context: CommandContext,
  name: string,
  options: ReverseOptions,
): Promise<void> {
  const { from = options.bootstrap } = options;
  const warnings: string[] = [];
  const onWarning = (message: string): void => void warnings.push(message);
  const settings = { ...remoteSettings(options), ...waiting(context), from, onWarning };
  const bootstrap = options.from ? options.bootstrap : await oldSource(context, name, options);
  const mirror = await withAdmin(context, { ...options, bootstrap }, async ({ mirrors }, client) =>
    (await isRemovalAccepted(context, client, { kind: "reverseMirror" }, options))
      ? await withEitherPassword(settings, (tried) => mirrors.reverse(name, tried))
      : undefined,
  ).catch((error: unknown) => {
    if (options.from || !isMillraceError(error) || !error.code.endsWith("AUTHENTICATION_FAILED")) {
      throw error;
    }
    throw new CliError(
      escapeControls(`cannot log in at the old source ${bootstrap}: ${error.reason}`),
      {
        code: error.code,
        hint: escapeControls(
          `Run the command with that cluster's own login and --ca, and add ${pasteable`-b ${bootstrap} --from ${from}`}. Then --remote-user and --remote-ca are for ${from}.`,
        ),
      },
    );
  });
  if (mirror === undefined) {
    return;
  }
  const losses = mirror.topics
    .filter(({ lostTopic }) => lostTopic !== null)
    .map(
      ({ lostRecords, lostTopic, name: topic }) =>
        `Cut ${counted(lostRecords, "record")} off ${topic}, and kept them in topic ${lostTopic}.`,
    );
  const lines = [
    `${bootstrap} now mirrors ${mirror.pattern} from ${from}.`,
    ...losses,
    ...warnings.map(noteText),
    ...(losses.length + warnings.length === 0 ? ["No record was lost."] : []),
  ];
  const notes = [...warnings, ...(mirror.notes ?? [])];
  context.terminal.out(options.json ? jsonText({ ...mirror, notes }) : lines.join("\n"));
}

export const mirrorsReverseCommand: Definition = (command) =>
  command
    .argument("<name>", "a mirror")
    .option("--from <url>", "the promoted cluster; --bootstrap is then the old source")
    .with(addRemoteOptions)
    .option("-y, --yes", "do not ask")
    .clientOptions()
    .examples([
      "millrace mirrors reverse orders",
      "millrace mirrors reverse orders -b wss://eu --from wss://us",
    ])
    .runs(reverse);
