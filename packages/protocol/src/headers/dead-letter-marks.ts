// The offsets of a group mark which letters of a dead-letter topic are finished.

import type { Offset } from "../ids.js";
import { GROUP_ID_LENGTH_MAX } from "../messages/groups/groups.js";
import { usualLengths } from "../schema.js";
import { decodeOffsetProgress, encodeOffsetProgress } from "../stored/offset-progress.js";

export const DEAD_LETTER_MARKS_PREFIX = "millrace-dead-letters-";

/** The marks have this as their metadata once a job has run again under a generated id. */
export const HAS_RETRIES = "has-retries";

/** A name that is too long is cut, and the topic's id keeps it unique. No topic name has a "~". */
export function deadLetterMarksGroup(topic: {
  readonly name: string;
  readonly topicId: string;
}): string {
  const whole = DEAD_LETTER_MARKS_PREFIX + topic.name;
  return whole.length <= GROUP_ID_LENGTH_MAX
    ? whole
    : `${whole.slice(0, GROUP_ID_LENGTH_MAX - topic.topicId.length - 1)}~${topic.topicId}`;
}

type MarkedTopic = Parameters<typeof deadLetterMarksGroup>[0];

const SUPERSEDED = "~superseded";

/** Returns the group that marks superseded letters. */
export const supersededMarksGroup = (topic: MarkedTopic): string =>
  deadLetterMarksGroup(topic).slice(0, GROUP_ID_LENGTH_MAX - SUPERSEDED.length) + SUPERSEDED;

/** Such a group's offsets say nothing about open letters, so it has no lag. */
export const marksSupersededLetters = (groupId: string): boolean =>
  groupId.startsWith(DEAD_LETTER_MARKS_PREFIX) && groupId.endsWith(SUPERSEDED);

/** Returns the id that a group of marks has for a topic's copy; undefined for any other group. */
export function marksGroupOfCopy(
  groupId: string,
  original: MarkedTopic,
  copy: MarkedTopic,
): string | undefined {
  if (groupId === supersededMarksGroup(original)) {
    return supersededMarksGroup(copy);
  }
  return groupId === deadLetterMarksGroup(original) ? deadLetterMarksGroup(copy) : undefined;
}

/** The offsets from `from` to just before `to`. */
export interface LetterSpan {
  readonly from: Offset;
  readonly to: Offset;
}

/** Returns the offsets that a partition's stored marks cover, in order. */
export function finishedLetters({
  offset,
  progress,
}: {
  readonly offset: Offset;
  readonly progress: Uint8Array | null;
}): LetterSpan[] {
  let at = offset;
  const ranges = progress === null ? [] : decodeOffsetProgress(progress).done;
  const spans = ranges.map(({ done, open }) => {
    const from = at + open;
    at = from + done;
    return { from, to: at };
  });
  return [{ from: 0, to: offset }, ...spans];
}

/** Returns the offsets of all spans: sorted, and neither overlapping nor adjacent. */
export function mergeSpans(spans: readonly LetterSpan[]): LetterSpan[] {
  const merged: LetterSpan[] = [];
  for (const span of [...spans].sort((one, other) => one.from - other.from)) {
    const last = merged.at(-1);
    if (last !== undefined && span.from <= last.to) {
      merged[merged.length - 1] = { from: last.from, to: Math.max(last.to, span.to) };
    } else {
      merged.push(span);
    }
  }
  return merged;
}

/** Returns the ranges of a progress for merged spans, none of which begins before `offset`. */
export function rangesFrom(
  offset: Offset,
  spans: readonly LetterSpan[],
): { open: number; done: number }[] {
  return spans.flatMap(({ from, to }, at) =>
    inCounts(from - (spans[at - 1]?.to ?? offset), to - from),
  );
}

const COUNT_MAX = 0x7fffffff;

/** Splits a range whose lengths exceed the protocol's counts. */
function inCounts(open: number, done: number): { open: number; done: number }[] {
  const ranges = [];
  const left = { open, done };
  do {
    const part = {
      open: Math.min(left.open, COUNT_MAX),
      done: left.open > COUNT_MAX ? 0 : Math.min(left.done, COUNT_MAX),
    };
    ranges.push(part);
    left.open -= part.open;
    left.done -= part.done;
  } while (left.open + left.done > 0);
  return ranges;
}

export const TOO_MANY_MARKS =
  "about 21,000 such marks fit; choose the open letters between them as well, or finish those first";

/**
 * Returns the commit for merged spans; undefined if they do not fit into one. It always has a
 * progress, by which the coordinator tells it from a reset of the marks.
 */
export function encodeMarks(
  spans: readonly LetterSpan[],
): { readonly offset: Offset; readonly progress: Uint8Array } | undefined {
  const head = spans[0]?.from === 0 ? spans[0] : undefined;
  const offset = head?.to ?? 0;
  const done = rangesFrom(offset, spans.slice(head === undefined ? 0 : 1));
  const progress = encodeOffsetProgress({ done, attempts: [], isRunning: false });
  return progress.length > usualLengths.bytes ? undefined : { offset, progress };
}
