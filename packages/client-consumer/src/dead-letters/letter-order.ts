// Orders the letters of a replay, so that no job runs before an older job of its id.

import type { DeadLetterTopic, FailedRecord } from "./dead-letter-topic.js";

/** Some letters of a topic, or of one of its pages. */
export interface ChosenLetters {
  readonly letters: DeadLetterTopic;
  readonly chosen: readonly FailedRecord[];
}

interface Turn {
  readonly letters: DeadLetterTopic;
  readonly letter: FailedRecord;
}

export const letterName = ({ record }: FailedRecord): string =>
  `${record.partition}@${record.offset}`;

function runsOf(turns: readonly Turn[]): ChosenLetters[] {
  const runs: { letters: DeadLetterTopic; chosen: FailedRecord[] }[] = [];
  for (const { letter, letters } of turns) {
    if (runs.at(-1)?.letters !== letters) {
      runs.push({ letters, chosen: [] });
    }
    runs.at(-1)?.chosen.push(letter);
  }
  return runs;
}

/**
 * Yields the letters in their order, but none before its predecessor.
 * @param predecessors by `letterName`; each id's oldest job comes first
 */
export async function* afterPredecessors(
  pages: AsyncIterable<ChosenLetters>,
  predecessors: ReadonlyMap<string, string>,
): AsyncGenerator<ChosenLetters> {
  const pending = new Set(predecessors.values());
  /** By the letter that each waits for. */
  const waiting = new Map<string, Turn>();
  const release = (name: string, turns: Turn[]): void => {
    for (let next = waiting.get(name), at = name; ; next = waiting.get(at)) {
      pending.delete(at);
      waiting.delete(at);
      if (next === undefined) {
        return;
      }
      turns.push(next);
      at = letterName(next.letter);
    }
  };
  for await (const { chosen, letters } of pages) {
    const turns: Turn[] = [];
    for (const letter of chosen) {
      const predecessor = predecessors.get(letterName(letter)) ?? "";
      if (pending.has(predecessor)) {
        waiting.set(predecessor, { letters, letter });
      } else {
        turns.push({ letters, letter });
        release(letterName(letter), turns);
      }
    }
    yield* runsOf(turns);
  }
  // Another program has finished the letters that these have waited for.
  const rest: Turn[] = [];
  for (const name of pending) {
    release(name, rest);
  }
  yield* runsOf(rest);
}
