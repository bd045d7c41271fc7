// The dead letters that a command is about.

import type { LetterFilter, LetterSource } from "@millrace/client-consumer";
import { formatMoment, parseMoment } from "@millrace/client-core";
import { deadLetterTopicOf, pasteable } from "@millrace/protocol";
import type { Command } from "commander";
import { CliError } from "../../cli-error.js";
import type { OutputOptions } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { asArgument, collectNotEmpty, parseNotEmpty } from "../../parse.js";

export interface FilterOptions {
  readonly id?: readonly string[];
  readonly search?: string;
  readonly cause?: string;
  readonly group?: string;
  readonly key?: string;
  readonly since?: number;
}

export function addFilterOptions(command: Command): Command {
  return command
    .option("--cause <text>", "only those whose cause contains this", parseNotEmpty)
    .option("--group <group>", "only those that failed in this consumer group", parseNotEmpty)
    .option("--key <key>", "only those with this key", parseNotEmpty)
    .option("--id <job-id>", "only the failed jobs with this id; repeatable", collectNotEmpty)
    .option(
      "--search <text>",
      "only those with this text in their cause, key, value or id, in any case",
      parseNotEmpty,
    )
    .option(
      "--since <time>",
      "only those that failed since 10m (back from now), or a date",
      parseSince,
    );
}

function parseSince(text: string): number {
  return asArgument(() => parseMoment(text, Date.now()));
}

/** Shows the moment that `--since` was understood as. */
export function noteSince(
  { terminal }: CommandContext,
  { json, since }: FilterOptions & OutputOptions,
): void {
  if (since !== undefined && !json) {
    terminal.note(`Only letters since ${formatMoment(since)}.`);
  }
}

export const filterOf = ({
  cause,
  group,
  id,
  key,
  search,
  since,
}: FilterOptions): LetterFilter => ({
  cause,
  group,
  key,
  jobIds: id,
  text: search,
  sinceMs: since === undefined ? undefined : Math.ceil(since),
});

/** Resolves as the broker's answer does. @throws CliError when something else is in the topic */
export async function ofLetters<Answer extends { readonly isForeign: boolean }>(
  { client, signal, topic }: LetterSource,
  asking: Promise<Answer>,
): Promise<Answer> {
  const answer = await asking;
  if (!answer.isForeign) {
    return answer;
  }
  const own = await client.metadata
    .topic(deadLetterTopicOf(topic), { signal })
    .catch(() => undefined);
  const hint =
    own === undefined
      ? `\`${pasteable`millrace consume ${topic} --from earliest`}\` shows them.`
      : `Its dead letters are in ${own.name}: ${pasteable`millrace dead list ${own.name}`}`;
  throw new CliError(
    `${topic} is not a dead-letter topic, or has no open letters: none of its open records names a source topic.`,
    { hint },
  );
}
