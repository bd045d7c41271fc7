// A checkpoint of the delay log lists the records that still wait. Compaction removes tombstones
// after a day, so a replica that was away for longer keeps envelopes whose tombstones it never
// gets. It always gets the latest checkpoint. A start without a saved index also loads from it (live-records.ts).
//
// A checkpoint has a page for each 100,000 waiting records. Each page is a statement about a range
// of offsets that stays true, because a finished record never waits again. Pages of different times
// can therefore be combined. Records only leave the ranges, so a page begins no earlier than it did
// before, and pages that are replaced from the first to the last leave no range uncovered.

import { array, type Infer, integer, map, type Offset, sparse } from "@millrace/protocol";
import type { WaitingRecords } from "../waiting/waiting-records.js";

/** A checkpoint of this many offsets fits into one batch of the delay log. */
export const CHECKPOINT_OFFSETS_MAX = 100_000;

const waitingOffsets = array(integer(0), CHECKPOINT_OFFSETS_MAX);

const laterPage = map({
  number: integer(1),
  startOffset: integer(0),
  endOffset: integer(0),
  waiting: waitingOffsets,
});

const replayPlan = map({
  /** The end of the checkpoint's last page. A new leader reads every record from here on. */
  from: integer(0),
  /** The records of this page's range that a new leader needs besides the waiting envelopes. */
  others: waitingOffsets,
});

/**
 * The outer fields are the first page. A later page is in `page`, and its outer fields cover no
 * offset, so a release that knows no pages draws no conclusion from it.
 */
export const checkpointKind = {
  type: 2,
  version: 0,
  body: map({
    endOffset: integer(0),
    waiting: waitingOffsets,
    page: sparse<Infer<typeof laterPage> | undefined>(laterPage, undefined),
    replay: sparse<Infer<typeof replayPlan> | undefined>(replayPlan, undefined),
  }),
};

/** Every envelope from `startOffset` up to `endOffset` that is not in `waiting` is finished. */
export type CheckpointPage = Infer<typeof laterPage> & {
  /** Releases up to 0.8.0 neither write nor read this. */
  readonly replay: Infer<typeof replayPlan> | undefined;
};

type Stored = Infer<typeof checkpointKind.body>;

export const storedForm = ({ replay, ...page }: CheckpointPage): Stored =>
  page.number === 0
    ? { endOffset: page.endOffset, waiting: page.waiting, page: undefined, replay }
    : { endOffset: 0, waiting: [], page, replay };

export const pageIn = ({ endOffset, page, replay, waiting }: Stored): CheckpointPage => ({
  replay,
  ...(page ?? { number: 0, startOffset: 0, endOffset, waiting }),
});

/**
 * Yields the pages in the order in which they are written. The index may change between two of them.
 * @param others the offsets of the records that a new leader needs whether or not they wait
 * @param readEnd the offset before which the index has seen every record
 */
export function* pagesOf(
  index: WaitingRecords,
  others: readonly Offset[],
  readEnd: Offset,
): Generator<CheckpointPage> {
  const pageAt = (number: number, startOffset: Offset): CheckpointPage => {
    const extra = new Set(
      others.filter((it) => it >= startOffset && it < readEnd && index.get(it) === undefined),
    );
    const offsets = [...extra];
    const lengthMax = offsets.length + CHECKPOINT_OFFSETS_MAX;
    for (const offset of index.offsetsBefore(readEnd, startOffset)) {
      if (offsets.push(offset) > lengthMax) {
        break;
      }
    }
    offsets.sort((a, b) => a - b);
    // The first offset that does not fit begins the next page.
    const [endOffset = readEnd] = offsets.splice(CHECKPOINT_OFFSETS_MAX);
    const waiting = offsets.filter((offset) => !extra.has(offset));
    const listed = offsets.filter((offset) => extra.has(offset));
    return { number, startOffset, endOffset, waiting, replay: { from: readEnd, others: listed } };
  };
  const first = pageAt(0, 0);
  let page = first;
  yield first;
  while (page.endOffset < readEnd) {
    page = pageAt(page.number + 1, page.endOffset);
    yield page;
  }
  if (page !== first) {
    // A leader of 0.5.0 or earlier goes by the newest record alone.
    yield first;
  }
}

/** Returns the offsets in the index that the page shows to be finished. */
export function finishedBy(
  { endOffset, startOffset, waiting }: CheckpointPage,
  index: WaitingRecords,
): Offset[] {
  const finished: Offset[] = [];
  let at = 0;
  // Both lists ascend.
  for (const offset of index.offsetsBefore(endOffset, startOffset)) {
    while (at < waiting.length && (waiting[at] as Offset) < offset) {
      at += 1;
    }
    if (waiting[at] !== offset) {
      finished.push(offset);
    }
  }
  return finished;
}
