// `millrace completion SHELL` prints a script; `millrace complete -- WORDS` is what the script
// calls at each TAB.

import { Argument, type Command } from "commander";
import { DEFAULT_BOOTSTRAP, type Definition, type OutputOptions } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { profilePath, readProfileFile } from "../profile/profile-file.js";
import { findCandidates } from "./candidates.js";
import { completionScripts, type Shell, shells } from "./scripts.js";

/** The prompt waits for this: better no names than late ones. */
const TOPICS_TIMEOUT_MS = 500;

export const completionCommand: Definition = (command) =>
  command
    .addArgument(new Argument("<shell>", "which shell").choices(shells))
    .jsonOption()
    .examples([
      "source <(millrace completion bash)",
      "source <(millrace completion zsh)",
      "millrace completion fish | source",
    ])
    .runs((context, shell: Shell, options: OutputOptions) => {
      const script = completionScripts[shell];
      const { stdout } = context.terminal.streams;
      stdout.write(options.json ? `${jsonText({ shell, script })}\n` : script);
    });

async function topicNames(
  context: CommandContext,
  bootstrap: string | undefined,
): Promise<readonly string[]> {
  const { ClusterClient } = await import("@millrace/client-core");
  const { clientAccess } = await import("../../client-access.js");
  const client = new ClusterClient({
    ...clientAccess(context),
    bootstrap: bootstrap ?? context.defaults.bootstrap?.url ?? DEFAULT_BOOTSTRAP,
    clientId: "millrace-cli",
    connectTimeoutMs: TOPICS_TIMEOUT_MS,
  });
  try {
    const signal = AbortSignal.any([context.signal, AbortSignal.timeout(TOPICS_TIMEOUT_MS)]);
    const request = { topics: null, topicIds: [] };
    const options = { timeoutMs: TOPICS_TIMEOUT_MS, signal };
    const { body } = await client.request("any", "metadata", request, options);
    const listed = body.topics.filter((topic) => !topic.isInternal && topic.name !== null);
    return listed.map(({ name }) => name ?? "").sort();
  } catch {
    // No broker answers in time: a completion has no place for a complaint.
    return [];
  } finally {
    await client.close();
  }
}

function profileNames(context: CommandContext): readonly string[] {
  try {
    return Object.keys(readProfileFile(profilePath(context.env)).profiles);
  } catch {
    // The profile commands tell what is wrong with the file.
    return [];
  }
}

async function complete(
  context: CommandContext,
  program: Command,
  request: { readonly words: readonly string[]; readonly options: OutputOptions },
): Promise<void> {
  const { options, words } = request;
  const candidates = await findCandidates(program, words, {
    topics: (bootstrap) => topicNames(context, bootstrap),
    profiles: () => profileNames(context),
  });
  const { terminal } = context;
  if (options.json) {
    terminal.out(jsonText(candidates));
    return;
  }
  for (const { word, description } of candidates) {
    terminal.out(`${word}\t${description}`);
  }
}

export const completeCommand: Definition = (command) =>
  command
    .argument("[words...]", "behind --: the words typed so far, the last one unfinished")
    .jsonOption()
    .examples(["millrace complete -- topics de"])
    .runs((context, words: string[], options: OutputOptions) =>
      complete(context, command.parent ?? command, { words, options }),
    );
