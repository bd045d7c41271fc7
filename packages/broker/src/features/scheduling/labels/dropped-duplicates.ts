// A sender asks who holds its id after its envelope is stored. If the holder was replaced or cancelled in
// between, the log no longer shows that the envelope was a duplicate. So the leader remembers the latest ones.

import type { Offset, TopicId } from "@millrace/protocol";
import { type EntryHead, originOf } from "../log/entry.js";

const REMEMBERED_MAX = 4_096;

interface SentEnvelope {
  readonly topicId: TopicId;
  readonly recordId: string | undefined;
  readonly offset: Offset;
}

export class DroppedDuplicates {
  /** The entry that had the id, by the offset of the duplicate. */
  readonly #firsts = new Map<Offset, EntryHead>();

  add(offset: Offset, first: EntryHead): void {
    if (this.#firsts.set(offset, first).size > REMEMBERED_MAX) {
      this.#firsts.delete(this.#firsts.keys().next().value as Offset);
    }
  }

  /** Returns the entry for which an envelope was dropped, if the id's present holder came too late for that. */
  formerHolder(
    { offset, recordId, topicId }: SentEnvelope,
    holder: EntryHead | undefined,
  ): EntryHead | undefined {
    const first = this.#firsts.get(offset);
    const isOfId = first?.topicId === topicId && first.label?.name === recordId;
    return isOfId && (holder === undefined || originOf(holder).offset > offset) ? first : undefined;
  }
}
