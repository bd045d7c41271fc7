// The dead letters that a command is about.

import { jobLookUpsBy } from "@millrace/client-admin";
import {
  DeadLetterTopic,
  type FailedRecord,
  JobVerdicts,
  kindOfFailure,
} from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { formatMoment, parseMoment } from "@millrace/client-core";
import { deadLetterTopicOf, pasteable } from "@millrace/protocol";
import type { Command } from "commander";
import { CliError } from "../../cli-error.js";
import type { OutputOptions } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { asArgument } from "../../parse.js";

export interface LetterFilter {
  readonly cause?: string;
  readonly group?: string;
  readonly key?: string;
  readonly since?: number;
}

export function addFilterOptions(command: Command): Command {
  return command
    .option("--cause <text>", "only those whose cause contains this")
    .option("--group <group>", "only those that failed in this consumer group")
    .option("--key <key>", "only those with this key")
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
  { json, since }: LetterFilter & OutputOptions,
): void {
  if (since !== undefined && !json) {
    terminal.note(`Only letters since ${formatMoment(since)}.`);
  }
}

function matches(letter: FailedRecord, { cause, group, key, since }: LetterFilter): boolean {
  return (
    (cause === undefined ||
      letter.cause.includes(cause) ||
      kindOfFailure(letter.cause).includes(cause)) &&
    (group === undefined || letter.group === group) &&
    (key === undefined || letter.record.keyText() === key) &&
    (since === undefined || letter.failedAtMs >= since)
  );
}

/** A page of the topic, with its open letters that match the filter. */
export interface ChosenPage {
  readonly letters: DeadLetterTopic;
  readonly chosen: readonly FailedRecord[];
}

/**
 * Returns the pages with their matching letters. Each iteration reads them again.
 * @throws CliError when something else is in the topic
 */
export async function readLetters(
  client: ClusterClient,
  topic: string,
  filter: LetterFilter,
  signal: AbortSignal,
): Promise<AsyncIterable<ChosenPage>> {
  const pages = await DeadLetterTopic.readPages(client, topic, { signal });
  if (pages.isForeign) {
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
  return {
    async *[Symbol.asyncIterator]() {
      for await (const letters of pages) {
        yield { letters, chosen: letters.open.filter((letter) => matches(letter, filter)) };
      }
    },
  };
}

/** Finds out which of the chosen letters are of superseded jobs. */
export const judgeJobs = (
  client: ClusterClient,
  pages: AsyncIterable<ChosenPage> | Iterable<ChosenPage>,
  signal: AbortSignal,
): Promise<JobVerdicts> =>
  JobVerdicts.of({ client, signal, lookUpsOf: jobLookUpsBy(client, signal) }, pages);

/** Returns the pages with only some of their chosen letters. Each iteration reads them again. */
export const narrowed = (
  pages: AsyncIterable<ChosenPage>,
  accept: (letter: FailedRecord) => boolean,
): AsyncIterable<ChosenPage> => ({
  async *[Symbol.asyncIterator]() {
    for await (const { chosen, letters } of pages) {
      yield { letters, chosen: chosen.filter(accept) };
    }
  },
});
