// Puts the outcomes of a replay into words. The SDK, the command line and the dashboard all show these.

import { errorFromItem } from "@millrace/client-core";
import { MillraceError, pasteable, reasonOf } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { countOf, type LetterOutcome, type Settled } from "./letter-requests.js";

const LISTED_IDS_MAX = 5;

function listIds(outcomes: readonly LetterOutcome[]): string {
  const jobIds = [...new Set(outcomes.flatMap(({ examples }) => examples))];
  const listed = jobIds.slice(0, LISTED_IDS_MAX).map((id) => JSON.stringify(id));
  return listed.join(", ") + (jobIds.length > listed.length ? ", and more" : "");
}

/** Says which failed jobs of a dead-letter topic stay open or run in spite of a doubt, and what to do with them. */
export function heldNotes(topic: string, outcomes: readonly LetterOutcome[]): string[] {
  const left = (hold: LetterOutcome["hold"], reason: string, advice: string): string[] => {
    const own = outcomes.filter((it) => it.fate === "open" && it.hold === hold && !it.doubt);
    const count = countOf(own, () => true);
    return count === 0
      ? []
      : [
          `Leaving ${counted(count, "letter")} open in ${topic}, because ${reason}: ${listIds(own)}. ${advice}`,
        ];
  };
  const forced = outcomes.filter(({ fate, hold }) => fate !== "open" && hold !== undefined);
  return [
    ...left(
      "superseded",
      "a newer job with the same id supersedes the older data",
      `To drop such letters: ${pasteable`millrace dead drop ${topic} --only-superseded`}`,
    ),
    ...left("busy", "another job with the same id is unfinished", "Retry again when it has ended."),
    ...left(
      "outlived",
      "the queue has deleted or lost later jobs, and one with the same id may have had newer data",
      `If the data is still current, retry each job by its id, or send all letters that are left open: ${pasteable`millrace dead replay ${topic} --superseded`}`,
    ),
    ...(forced.length === 0
      ? []
      : [
          `This runs ${counted(
            countOf(forced, () => true),
            "job",
          )} whose id has or may have had a newer or unfinished job, so old data may replace new: ${listIds(forced)}.`,
        ]),
  ];
}

/** Returns what the operator should know about the readers of letters with this outcome. */
export function describeReplay({ doubt, fate, isShared }: LetterOutcome): string[] {
  const isSent = fate === "group";
  const orOpen = isSent ? "go only to the group that failed" : "stay open";
  const sentences = {
    outdated: `Letters whose key has a newer value in a compacted topic ${orOpen}, so that this value stays.`,
    unchecked: `Letters of a compacted topic that you may not read ${orOpen}, so that no newer value is replaced.`,
    history:
      fate === "all"
        ? "The target has key.index, so each record becomes a new event of its key, even if the key has that event already."
        : `Letters of a topic with key.index ${orOpen}${isSent ? "" : " if they name no group, or theirs is gone"}, so that no key gets an event twice.`,
    orphaned:
      "Letters that name no group, or whose group is gone, stay open unless you send them to all groups.",
    unproven:
      isSent &&
      "Letters whose dead-letter topic is not named after their source go only to the group that failed.",
    sourceless: false as const,
  };
  return [
    doubt && sentences[doubt],
    isShared && "A record that has failed in several groups is sent once.",
    isSent && "Other readers skip a replay for one group. Kafka's clients still see it.",
  ].filter((sentence) => typeof sentence === "string");
}

/** Returns an error if some letters could not be sent. It has the number of the others in `details.changed`. */
export function refusalIn({ count, outcomes }: Settled): MillraceError | undefined {
  const item = outcomes.find(({ error }) => error)?.error;
  const cause = item && errorFromItem(item);
  const refused = counted(
    countOf(outcomes, ({ error }) => error),
    "letter",
  );
  const message = `sent ${counted(count, "record")}; ${refused} could not be sent: ${reasonOf(cause)}`;
  return cause && new MillraceError(cause.code, message, { cause, details: { changed: count } });
}
