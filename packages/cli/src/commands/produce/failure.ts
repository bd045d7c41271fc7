// The report of a `produce` that ended early: the line, the cause, and what is stored.

import { isMillraceError, pasteable } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { CliError } from "../../cli-error.js";
import { describeError } from "../../describe-error.js";
import type { FailedLine, InputUnit, LineSender } from "./line-sender.js";
import { isPositional } from "./record-ids.js";

type Outcome = Pick<
  LineSender,
  "acknowledged" | "duplicates" | "failures" | "lastPosition" | "unit"
>;

/** Says how an import goes on, unless its ids come from the records' content. */
function resumeAdvice(
  { duplicates, failures, unit }: Outcome,
  recordId?: string,
): string | undefined {
  if (recordId === undefined) {
    return "To go on, send only the other records, because a repetition would store duplicates.";
  }
  if (!isPositional(recordId)) {
    return undefined;
  }
  // A duplicate shows an earlier run, which may have got further than this one.
  if (duplicates > 0 || failures.some(({ isDefinite }) => !isDefinite)) {
    return (
      `To store each record once, repeat the command without adding, removing or moving any ${unit}, within the topic's ` +
      "deduplication.window.ms. Any other input must omit the stored records, and needs ids that no run has used."
    );
  }
  // Unlike a repetition, this works at any later time, in other partitions, and without a bad line.
  const option = pasteable`--record-id rest-${recordId}`;
  return `To go on, send only the other records, under ids that no run has used (${option}).`;
}

/** Says what to do about a record whose partition the topic lacks. */
function partitionAdvice(recordId: string | undefined): string {
  const advice =
    "First add partitions to the topic, or let --repartition or --partition choose others.";
  return recordId === undefined
    ? advice
    : `${advice} Choose others only for records that no run has stored, because an id prevents duplicates only within one partition.`;
}

/** `line 2`, or `items 2-5, 9`. */
function positionList(failures: readonly FailedLine[], unit: InputUnit): string {
  const ranges: { readonly first: number; last: number }[] = [];
  for (const position of failures.map((failure) => failure.position).sort((a, b) => a - b)) {
    const range = ranges.at(-1);
    if (range?.last === position - 1) {
      range.last = position;
    } else {
      ranges.push({ first: position, last: position });
    }
  }
  const texts = ranges.map(({ first, last }) => (first === last ? first : `${first}-${last}`));
  return `${failures.length === 1 ? unit : `${unit}s`} ${texts.join(", ")}`;
}

/**
 * Says which lines or items are stored, so that the user can send exactly the others.
 * @param recordId the template of `--record-id`
 */
export function storedText(outcome: Outcome, recordId?: string): string {
  const { acknowledged, failures, lastPosition, unit } = outcome;
  const refused = failures.filter(({ isDefinite }) => isDefinite);
  const unanswered = failures.filter(({ isDefinite }) => !isDefinite);
  if (acknowledged === 0 && unanswered.length === 0) {
    return "Nothing was stored.";
  }
  const advice = resumeAdvice(outcome, recordId);
  return [
    `Stored: ${counted(acknowledged, "record")}.`,
    ...(refused.length === 0 ? [] : [`Not stored: ${positionList(refused, unit)}.`]),
    ...(unanswered.length === 0 ? [] : [`Stored or not: ${positionList(unanswered, unit)}.`]),
    `No record after that of ${unit} ${lastPosition} was sent.`,
    ...(advice === undefined ? [] : [advice]),
  ].join(" ");
}

/** Returns the error for the first record that failed, else for `inputError`. */
export function produceError(outcome: Outcome, inputError: unknown, recordId?: string): CliError {
  const [first] = outcome.failures.toSorted((a, b) => a.position - b.position);
  const cause = first === undefined ? inputError : first.error;
  const { code, exitCode, hint, message, cause: reason } = describeError(cause);
  const isPartitionMissing =
    isMillraceError(cause) && code === "INVALID_ARGUMENT" && "partition" in cause.details;
  const advice = isPartitionMissing ? partitionAdvice(recordId) : hint;
  const place = first === undefined ? "" : `Line ${first.line}: `;
  const stored = storedText(outcome, recordId);
  return new CliError(`${place}${message}${reason === undefined ? "" : `: ${reason}`}`, {
    code,
    exitCode,
    hint: advice === undefined ? stored : `${stored} ${advice}`,
    cause,
  });
}
