// `millrace dead replay TOPIC`: sends dead letters to the topics they came from, each once. They
// are new records there, for the group that failed, or with --all-groups for every reader. On a topic with
// key.index each goes only to the group that failed. A letter whose
// source is only a claim stays open until --allow or --to names its target. So does a record that
// names no source, unless --to is given. A superseded job stays failed, unless --to or --superseded is given.

import { type JobVerdicts, replayLetters } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { isDefinite, Producer } from "@millrace/client-producer";
import { reasonOf } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { CliError, usageError } from "../../cli-error.js";
import { withClient } from "../../client.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { formatCount } from "../../terminal/numbers.js";
import { Progress } from "../../terminal/progress.js";
import { escapeControls } from "../../terminal/text.js";
import {
  addFilterOptions,
  type ChosenPage,
  judgeJobs,
  type LetterFilter,
  narrowed,
  noteSince,
  readLetters,
} from "./letter-filter.js";
import {
  type PlannedPage,
  planned,
  type ReplayTargets,
  reportLeftOut,
  type Survey,
  surveyOf,
} from "./replay-survey.js";

interface ReplayOptions extends ClientOptions, LetterFilter, ReplayTargets {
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

function replayError(sentCount: number, openCount: number, errors: readonly unknown[]): CliError {
  const doubt = errors.every(isDefinite) ? "" : " Some of them may have been stored.";
  return new CliError(
    `Sent ${counted(sentCount, "record")}; ${counted(openCount, "letter")} could not be sent: ${reasonOf(errors[0])}`,
    { hint: `They are still open.${doubt} Mend the cause and run the command again.` },
  );
}

/** The letters that stay open because of their readers. */
type Kept = Pick<Survey, "groupless" | "orphaned" | "outdated">;

const keptCount = ({ groupless, orphaned, outdated }: Kept): number =>
  groupless + orphaned + outdated;

interface Replay {
  readonly client: ClusterClient;
  readonly context: CommandContext;
  /** The number of chosen letters. */
  readonly count: number;
  readonly options: ReplayOptions;
  readonly guard: JobVerdicts["guard"] | undefined;
}

/** Returns the number of records sent, and of the letters that stay open by the newest plan. @throws CliError when some letters stay open */
async function sendAll(
  pages: AsyncIterable<PlannedPage>,
  { client, context: { signal, terminal }, count, guard, options }: Replay,
): Promise<{ sent: number } & Kept> {
  const progress = new Progress({ terminal, label: "sending", format: formatCount });
  await using producer = new Producer({ client, compressToFit: true });
  const leftOut = { groupless: 0, orphaned: 0, outdated: 0 };
  async function* tallied(): AsyncGenerator<PlannedPage> {
    for await (const page of pages) {
      const kept = [...page.verdicts.values()].filter(({ recipients }) => recipients === "none");
      leftOut.groupless += kept.filter(({ doubt }) => doubt === "history").length;
      leftOut.orphaned += kept.filter(({ doubt }) => doubt === "orphaned").length;
      leftOut.outdated += kept.filter(({ doubt }) => doubt === "outdated").length;
      yield page;
    }
  }
  const { errors, sentCount } = await replayLetters(tallied(), {
    signal,
    guard,
    to: options.to,
    send: (record) => producer.send(record),
    warn: (text) => terminal.note(escapeControls(text)),
    onProgress: (sent) => progress.update(sent, "records"),
  }).finally(() => progress.stop());
  if (errors.length > 0) {
    throw replayError(sentCount, count - sentCount, errors);
  }
  return { sent: sentCount, ...leftOut };
}

function jobNotes({ heldCount, heldNotes, warnings }: JobVerdicts, withHeld: boolean): string[] {
  const forced = `This runs ${counted(heldCount, "job")} whose id has or may have had a newer or unfinished job, so old data may replace new.`;
  return [...(withHeld && heldCount > 0 ? [forced] : heldNotes), ...warnings].map((it) =>
    escapeControls(it),
  );
}

/** Returns a function that prints those notes which it has not printed before. */
function notesOnce({ terminal }: CommandContext): (notes: readonly string[]) => void {
  const printed = new Set<string>();
  return (notes) => {
    for (const note of notes.filter((it) => !printed.has(it))) {
      printed.add(note);
      terminal.note(note);
    }
  };
}

function summaryOf(
  outcome: { readonly topic: string; readonly sent: number; readonly topics: readonly string[] },
  jobs: JobVerdicts,
  options: ReplayOptions,
): string {
  const { sent, topics } = outcome;
  const superseded = options.superseded ? 0 : jobs.supersededCount;
  return options.json
    ? jsonText({ ...outcome, ...(superseded > 0 && { superseded }) })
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
    const all = await readLetters(client, topic, options, signal);
    noteSince(context, options);
    const withHeld = options.superseded === true;
    const judge = (): Promise<JobVerdicts> =>
      judgeJobs(client, options.to === undefined ? all : [], signal);
    let jobs = await judge();
    const plan = (pages: AsyncIterable<ChosenPage>): AsyncIterable<PlannedPage> =>
      planned(client, pages, options, {
        signal,
        sharesHeldJob: (letter) => !withHeld && jobs.sharesHeldJob(letter),
      });
    const due = narrowed(all, (letter) => jobs.isDue(letter, { withHeld }));
    const survey = await surveyOf(plan(due), options);
    const { count, sourceless, withheld } = survey;
    const topics = [...survey.topics];
    const noteOnce = notesOnce(context);
    noteOnce([...survey.notes, ...jobNotes(jobs, withHeld)]);
    const leftCount = keptCount(survey) + sourceless.count + withheld.size + jobs.heldCount;
    if (count + leftCount === 0 && options.group !== undefined) {
      terminal.note(`No open letter of the group ${options.group} matches.`);
    }
    const question = `Send ${counted(count, "record")} to ${topics.join(", ")}?`;
    if (count > 0 && !(await isConfirmed(context, options, question, "sent"))) {
      return;
    }
    // The plan is made again, because keys and ids may have got new values while the question was open.
    jobs = options.yes || count === 0 ? jobs : await judge();
    noteOnce(jobNotes(jobs, withHeld));
    const heldBefore = jobs.heldCount;
    const { sent, ...leftOut } = await sendAll(plan(jobs.due(all, { withHeld })), {
      client,
      context,
      count,
      options,
      guard: withHeld ? undefined : jobs.guard,
    });
    const handled = sent + keptCount(leftOut) + jobs.heldCount - heldBefore;
    terminal.out(summaryOf({ topic, sent, topics }, jobs, options));
    if (handled < count + keptCount(survey)) {
      terminal.note("Another program has finished the other letters meanwhile.");
    }
    reportLeftOut(context, topic, { ...survey, ...leftOut });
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
