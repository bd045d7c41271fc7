// Plans a replay before its first letter is sent, and reports the letters that stay open.

import { Admin, hasLogin } from "@millrace/client-admin";
import type { FailedRecord } from "@millrace/client-consumer";
import {
  describeReplay,
  lettersToSend,
  planReplay,
  planReplayTo,
  type ReplayVerdict,
} from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { pasteable } from "@millrace/protocol";
import { counted, printable } from "@millrace/runtime";
import { CliError } from "../../cli-error.js";
import type { CommandContext } from "../../context.js";
import type { ChosenPage } from "./letter-filter.js";

export interface ReplayTargets {
  readonly allow?: readonly string[];
  readonly allGroups?: boolean;
  readonly to?: string;
}

export interface PlannedPage extends ChosenPage {
  /** A record without a target has no verdict. */
  readonly verdicts: ReadonlyMap<FailedRecord, ReplayVerdict>;
}

export interface Survey {
  /** The number of records to send. */
  count: number;
  readonly topics: Set<string>;
  readonly notes: Set<string>;
  /** The letters with an unproven source, counted by the source that they claim. */
  readonly withheld: Map<string, number>;
  /** The number of letters that would replace a newer value. */
  outdated: number;
  /** The number of letters without a group that would repeat an event of their key. */
  groupless: number;
  /** The number of letters that name no group, or whose group is gone. */
  orphaned: number;
  /** The records that name no source, with the first few places. */
  readonly sourceless: { count: number; readonly places: string[] };
}

const LISTED_MAX = 20;

const topicFor = ({ origin }: FailedRecord, { to }: ReplayTargets): string =>
  to ?? origin?.topic ?? "";

/** With --to each letter is sent, because the target's readers are not the groups that have failed. */
const reachesAllGroups = (
  { verdicts }: PlannedPage,
  letter: FailedRecord,
  { to }: ReplayTargets,
): boolean => to === undefined && verdicts.get(letter)?.recipients === "all";

export async function* planned(
  client: ClusterClient,
  pages: AsyncIterable<ChosenPage>,
  { allGroups = false, allow: allowed = [], to }: ReplayTargets,
  {
    sharesHeldJob,
    signal,
  }: { readonly signal: AbortSignal; readonly sharesHeldJob: (letter: FailedRecord) => boolean },
): AsyncGenerator<PlannedPage> {
  const isLoggedIn = await hasLogin(new Admin({ client }), signal);
  const request = { allowed, isForAll: allGroups, isLoggedIn, sharesHeldJob, signal };
  for await (const page of pages) {
    if (page.chosen.length === 0) {
      continue;
    }
    const verdicts =
      to === undefined
        ? await planReplay(client, page.chosen, request)
        : await planReplayTo({ client, topic: to, signal }, page.chosen);
    yield { ...page, verdicts };
  }
}

function tally(
  survey: Survey,
  letter: FailedRecord,
  verdict: ReplayVerdict | undefined,
  targets: ReplayTargets,
): void {
  const { notes, sourceless, topics, withheld } = survey;
  const topic = topicFor(letter, targets);
  if (verdict === undefined) {
    sourceless.count += 1;
    if (sourceless.places.length < LISTED_MAX) {
      sourceless.places.push(`${letter.record.partition}@${letter.record.offset}`);
    }
  } else if (verdict.recipients !== "none") {
    survey.count += 1;
    topics.add(topic);
    if (verdict.recipients === "all" && targets.to === undefined) {
      notes.add(`Every group that reads ${topic} gets them, not only the one that failed.`);
    }
    for (const sentence of describeReplay(verdict)) {
      notes.add(sentence);
    }
  } else if (verdict.doubt === "outdated") {
    survey.outdated += 1;
  } else if (verdict.doubt === "history") {
    survey.groupless += 1;
  } else if (verdict.doubt === "orphaned") {
    survey.orphaned += 1;
  } else {
    withheld.set(topic, (withheld.get(topic) ?? 0) + 1);
  }
}

export async function surveyOf(
  pages: AsyncIterable<PlannedPage>,
  targets: ReplayTargets,
): Promise<Survey> {
  const survey: Survey = {
    count: 0,
    topics: new Set(),
    notes: new Set(),
    withheld: new Map(),
    outdated: 0,
    groupless: 0,
    orphaned: 0,
    sourceless: { count: 0, places: [] },
  };
  const sharedNames = new Set<string>();
  for await (const page of pages) {
    for (const letter of page.chosen) {
      const name = reachesAllGroups(page, letter, targets)
        ? page.letters.sharedNameOf(letter)
        : undefined;
      if (name === undefined || !sharedNames.has(name)) {
        tally(survey, letter, page.verdicts.get(letter), targets);
      }
      if (name !== undefined) {
        sharedNames.add(name);
        survey.notes.add("A record that has failed in several groups is sent once.");
      }
    }
    page.letters.checkFinish(lettersToSend(page));
  }
  return survey;
}

function sourcelessError(topic: string, { count, places }: Survey["sourceless"]): CliError {
  const more = count > places.length ? ", and more" : "";
  return new CliError(
    `Not sent: ${counted(count, "record")} without a source topic (${places.join(", ")}${more}).`,
    {
      hint: `They are still open. \`${pasteable`millrace consume ${topic} --from earliest`}\` shows them.`,
    },
  );
}

function withheldError(topic: string, withheld: ReadonlyMap<string, number>): CliError {
  const listed = [...withheld]
    .slice(0, LISTED_MAX)
    .map(([source, count]) => `${counted(count, "letter")} for ${printable(source, 249)}`);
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
    `Not sent: ${counted(count, "letter")} that would replace a newer value in a compacted topic.`,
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

/** @throws CliError if some records were left out */
export function reportLeftOut(
  { terminal }: CommandContext,
  topic: string,
  { groupless, orphaned, outdated, sourceless, withheld }: Survey,
): void {
  const errors = [
    ...(sourceless.count > 0 ? [sourcelessError(topic, sourceless)] : []),
    ...(groupless > 0 ? [grouplessError(groupless)] : []),
    ...(orphaned > 0 ? [orphanedError(orphaned)] : []),
    ...(outdated > 0 ? [outdatedError(outdated)] : []),
    ...(withheld.size > 0 ? [withheldError(topic, withheld)] : []),
  ];
  const last = errors.pop();
  for (const { message } of errors) {
    terminal.note(message);
  }
  if (last !== undefined) {
    throw last;
  }
}
