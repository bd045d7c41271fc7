// Reports the letters that a replay has left open.

import { countOf, type LetterOutcome, refusalIn, type Settled } from "@millrace/client-consumer";
import { pasteable } from "@millrace/protocol";
import { counted, printable } from "@millrace/runtime";
import { CliError } from "../../cli-error.js";
import type { CommandContext } from "../../context.js";

const LISTED_MAX = 20;

const total = (outcomes: readonly LetterOutcome[]): number => countOf(outcomes, () => true);

function sourcelessError(topic: string, outcomes: readonly LetterOutcome[]): CliError {
  const count = total(outcomes);
  const places = outcomes.flatMap(({ examples }) => examples).slice(0, LISTED_MAX);
  const more = count > places.length ? ", and more" : "";
  return new CliError(
    `Not sent: ${counted(count, "record")} without a source topic (${places.join(", ")}${more}).`,
    {
      hint: `They are still open. \`${pasteable`millrace consume ${topic} --from earliest`}\` shows them.`,
    },
  );
}

function withheldError(topic: string, outcomes: readonly LetterOutcome[]): CliError {
  const withheld = Map.groupBy(outcomes, (outcome) => outcome.topic);
  const listed = [...withheld]
    .slice(0, LISTED_MAX)
    .map(([source, own]) => `${counted(total(own), "letter")} for ${printable(source, 249)}`);
  const more = withheld.size > listed.length ? ", and more" : "";
  return new CliError(
    `Not sent, because ${topic} is not named after their source: ${listed.join(", ")}${more}.`,
    {
      code: "UNPROVEN_SOURCE",
      hint: `They are still open. Every writer of ${topic} can claim any source. If a topic's letters do belong here, repeat the command with --allow TOPIC.`,
    },
  );
}

function outdatedError(count: number): CliError {
  return new CliError(
    `Not sent: ${counted(count, "letter")} that would or may replace a newer value in a compacted topic.`,
    {
      code: "NEWER_VALUE",
      hint: "They are still open. `millrace dead drop` closes them. To replace the newer values, name the source topic with --to.",
    },
  );
}

function grouplessError(count: number): CliError {
  return new CliError(
    `Not sent: ${counted(count, "letter")} without an existing group, from a topic with key.index. A replay for all readers would be a second event of its key.`,
    {
      code: "REPEATED_EVENT",
      hint: "They are still open. --to sends them to another topic, and `millrace dead drop` closes them.",
    },
  );
}

function orphanedError(count: number): CliError {
  return new CliError(`Not sent: ${counted(count, "letter")} without an existing group.`, {
    code: "NO_GROUP",
    hint: "They are still open. --all-groups sends them to every reader of their topic, and `millrace dead drop` closes them.",
  });
}

/** @throws CliError if some letters stay open for another reason than a newer job */
export function reportLeftOpen(
  { terminal }: CommandContext,
  topic: string,
  settled: Settled,
): void {
  const left = (
    toError: (own: LetterOutcome[]) => CliError,
    ...doubts: LetterOutcome["doubt"][]
  ): CliError[] => {
    const own = settled.outcomes.filter(
      ({ doubt, fate }) => fate === "open" && doubts.includes(doubt),
    );
    return own.length === 0 ? [] : [toError(own)];
  };
  const refusal = refusalIn(settled)?.reason.replace(/^s/, "S");
  const hint = "They are still open. Mend the cause and run the command again.";
  const errors = [
    ...left((own) => sourcelessError(topic, own), "sourceless"),
    ...left((own) => grouplessError(total(own)), "history"),
    ...left((own) => orphanedError(total(own)), "orphaned"),
    ...left((own) => outdatedError(total(own)), "outdated", "unchecked"),
    ...left((own) => withheldError(topic, own), "unproven"),
    ...(refusal === undefined ? [] : [new CliError(refusal, { hint })]),
  ];
  const last = errors.pop();
  for (const { message } of errors) {
    terminal.note(message);
  }
  if (last !== undefined) {
    throw last;
  }
}
