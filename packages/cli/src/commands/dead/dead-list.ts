// `millrace dead list TOPIC`: dead letters by cause, or one by one.

import {
  countCauses,
  type FailedRecord,
  jobIdOfLetter,
  joinCauses,
  type LetterCause,
  listLetters,
} from "@millrace/client-consumer";
import { counted } from "@millrace/runtime";
import { withClient } from "../../client.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonBytes, jsonText } from "../../terminal/json.js";
import { formatCount, formatTimestamp } from "../../terminal/numbers.js";
import { printTable } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { addFilterOptions, type FilterOptions, filterOf, ofLetters } from "./letter-filter.js";

interface ListOptions extends ClientOptions, FilterOptions {
  readonly records?: boolean;
}

const causeColumns: readonly Column<LetterCause>[] = [
  { title: "Records", value: (row) => formatCount(row.count), align: "right" },
  { title: "From", value: (row) => escapeControls(row.source ?? "-") },
  { title: "Last", value: (row) => formatTimestamp(row.lastMs) },
  { title: "Cause", value: (row) => escapeControls(row.cause), isFlexible: true },
];

const placeOf = ({ origin }: FailedRecord): string =>
  origin === undefined ? "-" : `${origin.topic}-${origin.partition}@${origin.offset}`;

const letterColumns: readonly Column<FailedRecord>[] = [
  { title: "From", value: (letter) => escapeControls(placeOf(letter)) },
  {
    title: "Key",
    value: ({ record }) => escapeControls(record.keyText() ?? "-"),
    isFlexible: true,
  },
  { title: "Attempts", value: ({ attempts }) => String(attempts ?? "-"), align: "right" },
  { title: "Failed", value: ({ failedAtMs }) => formatTimestamp(failedAtMs) },
  { title: "Cause", value: ({ cause }) => escapeControls(cause), isFlexible: true },
];

/** Returns the job's id if the letter is one of a defined queue, whose group has its topic's name. */
const jobIdOf = (letter: FailedRecord): string | undefined =>
  letter.group === letter.origin?.topic ? jobIdOfLetter(letter) : undefined;

const jobColumn: Column<FailedRecord> = {
  title: "JobId",
  value: (letter) => escapeControls(jobIdOf(letter) ?? "-"),
};

/** Adds up the groups. The most frequent cause comes first. */
const ofAllGroups = (causes: readonly LetterCause[]): LetterCause[] =>
  [...Map.groupBy(causes, ({ kind, source }) => JSON.stringify([source, kind])).values()]
    .map((own) => own.reduce((sum, row) => joinCauses(sum, row)))
    .sort((one, other) => other.count - one.count);

function list(context: CommandContext, topic: string, options: ListOptions): Promise<void> {
  const { signal, terminal } = context;
  return withClient(context, options, async (client) => {
    const [source, filter] = [{ client, topic, signal }, filterOf(options)];
    if (options.json || options.records === true) {
      const { letters } = await ofLetters(source, listLetters(source, { filter }));
      printLetters(context, topic, letters, options);
      return;
    }
    const causes = ofAllGroups((await ofLetters(source, countCauses(source, filter))).causes);
    const total = causes.reduce((sum, { count }) => sum + count, 0);
    if (total === 0) {
      terminal.note(noneIn(topic));
      return;
    }
    printTable(terminal, causes, causeColumns);
    terminal.note(
      `${counted(total, "record")}; --records shows each, \`millrace dead replay\` sends them again.`,
    );
  });
}

const noneIn = (topic: string): string => `No open dead letters in ${topic}.`;

function printLetters(
  { terminal }: CommandContext,
  topic: string,
  letters: readonly FailedRecord[],
  options: ListOptions,
): void {
  if (options.json) {
    const shown = letters.map(({ record, ...story }) => ({
      partition: record.partition,
      offset: record.offset,
      key: jsonBytes(record.key),
      value: jsonBytes(record.value),
      ...story,
      jobId: jobIdOf({ record, ...story }),
    }));
    terminal.out(jsonText(shown));
    return;
  }
  if (letters.length === 0) {
    terminal.note(noneIn(topic));
    return;
  }
  printTable(
    terminal,
    letters,
    letters.some(jobIdOf) ? [...letterColumns, jobColumn] : letterColumns,
  );
}

export const deadListCommand: Definition = (command) =>
  command
    .argument("<topic>", "a dead-letter topic")
    .option("--records", "a line for each record")
    .with(addFilterOptions)
    .clientOptions()
    .examples([
      "millrace dead list payments-dead",
      "millrace dead list payments-dead --records --since 1h",
    ])
    .runs(list);
