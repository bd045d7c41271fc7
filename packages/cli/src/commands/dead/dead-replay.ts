// `millrace dead replay TOPIC`: sends dead letters to the topics they came from, each once. They
// are new records there, for the group that failed, or with --all-groups for every reader. On a topic with
// key.index each goes only to the group that failed. A letter whose
// source is only a claim stays open until --allow or --to names its target. So does a record that
// names no source, unless --to is given. A superseded job stays failed, unless --to or --superseded is given.

import {
  countOf,
  describeReplay,
  heldNotes,
  type Settled,
  settleLetters,
} from "@millrace/client-consumer";
import { counted } from "@millrace/runtime";
import { usageError } from "../../cli-error.js";
import { withClient } from "../../client.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { formatCount } from "../../terminal/numbers.js";
import { Progress } from "../../terminal/progress.js";
import { escapeControls } from "../../terminal/text.js";
import { reportLeftOpen } from "./left-open.js";
import {
  addFilterOptions,
  type FilterOptions,
  filterOf,
  noteSince,
  ofLetters,
} from "./letter-filter.js";

interface ReplayOptions extends ClientOptions, FilterOptions {
  readonly allow?: readonly string[];
  readonly allGroups?: boolean;
  readonly to?: string;
  readonly superseded?: boolean;
  readonly yes?: boolean;
}

function checkTarget(topic: string, { to }: ReplayOptions): void {
  const hint = "Name another topic, or leave out --to to send each letter to its source.";
  if (to === "") {
    throw usageError("--to needs the name of a topic, but it is empty.", hint);
  }
  if (to === topic) {
    throw usageError(
      "--to names the dead-letter topic itself. The copies would lose their source and their cause.",
      hint,
    );
  }
}

const targetsOf = ({ outcomes }: Settled): string[] => [
  ...new Set(outcomes.flatMap(({ fate, topic }) => (fate === "open" ? [] : topic))),
];

function notesOf(topic: string, { outcomes }: Settled, { to }: ReplayOptions): string[] {
  const notes = outcomes.flatMap((outcome) => [
    ...(outcome.fate === "all" && to === undefined
      ? [`Every group that reads ${outcome.topic} gets them, not only the one that failed.`]
      : []),
    ...(outcome.fate === "open" ? [] : describeReplay(outcome)),
  ]);
  return [...notes, ...heldNotes(topic, outcomes)].map((note) => escapeControls(note));
}

function summaryOf(topic: string, settled: Settled, { json }: ReplayOptions): string {
  const { count: sent, isUpperBound } = settled;
  const topics = targetsOf(settled);
  const superseded = countOf(
    settled.outcomes,
    ({ fate, hold }) => fate === "open" && hold === "superseded",
  );
  return json
    ? jsonText({
        topic,
        sent,
        topics,
        ...(superseded > 0 && { superseded }),
        ...(isUpperBound && { isUpperBound }),
      })
    : `Sent ${counted(sent, "record")}${topics.length === 0 ? "" : ` to ${topics.join(", ")}`}.`;
}

async function replay(
  context: CommandContext,
  topic: string,
  options: ReplayOptions,
): Promise<void> {
  const { signal, terminal } = context;
  checkTarget(topic, options);
  await withClient(context, options, async (client) => {
    const source = { client, topic, signal };
    const { allGroups: isForAll, allow, superseded: withHeld, to } = options;
    const query = {
      action: "replay",
      filter: filterOf(options),
      allow,
      isForAll,
      withHeld,
      to,
    } as const;
    const plan = await ofLetters(source, settleLetters(source, { ...query, isDryRun: true }));
    noteSince(context, options);
    const printed = new Set<string>();
    const printNotes = (settled: Settled): void => {
      for (const note of notesOf(topic, settled, options)) {
        if (printed.size < printed.add(note).size) {
          terminal.note(note);
        }
      }
    };
    printNotes(plan);
    if (plan.outcomes.length === 0 && options.group !== undefined) {
      terminal.note(`No open letter of the group ${options.group} matches.`);
    }
    const question = `Send ${counted(plan.count, "record")} to ${targetsOf(plan).join(", ")}?`;
    if (plan.count > 0 && !(await isConfirmed(context, options, question, "sent"))) {
      return;
    }
    const progress = new Progress({ terminal, label: "sending", format: formatCount });
    // The broker decides again, because keys and ids may have got new values while the question was open.
    const settled = await settleLetters(source, {
      ...query,
      plan,
      onProgress: (sent) => progress.update(sent, "records"),
    }).finally(() => progress.stop());
    printNotes(settled);
    terminal.out(summaryOf(topic, settled, options));
    if (settled.isUpperBound) {
      terminal.note(
        "A response was lost, so this number is an upper bound: it can include the records of another replay. Each was sent once.",
      );
    }
    if (countOf(settled.outcomes, () => true) < countOf(plan.outcomes, () => true)) {
      terminal.note("Another program has finished the other letters meanwhile.");
    }
    reportLeftOpen(context, topic, settled);
  });
}

export const deadReplayCommand: Definition = (command) =>
  command
    .argument("<topic>", "a dead-letter topic")
    .option("--all-groups", "send to every reader, not only to the group that failed")
    .option("--to <topic>", "the target topic, instead of the source topic")
    .option(
      "--allow <topic>",
      "a source topic that the dead-letter topic is not named after; repeatable",
      (source: string, earlier: readonly string[] = []) => [...earlier, source],
    )
    .option(
      "--superseded",
      "also run the failed jobs that a newer job with the same id supersedes, or may",
    )
    .option("-y, --yes", "do not ask")
    .with(addFilterOptions)
    .clientOptions()
    .examples([
      "millrace dead replay payments-dead",
      "millrace dead replay payments-dead --group billing",
      "millrace dead replay payments-dead --all-groups",
      "millrace dead replay payments-dead --cause timeout --yes",
      "millrace dead replay failures --allow payments --allow refunds",
      "millrace dead replay payments-dead --to payments-again",
    ])
    .runs(replay);
