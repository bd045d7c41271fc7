// This node's term and vote, as stored on its disk.

import type { TermAndVote } from "@millrace/raft";
import type { MetadataStore } from "../log/metadata-store.js";

/**
 * Before version 3 of the metadata the only voter stays in the epoch of the log: the release before
 * refuses others.
 */
export function storedVote(store: MetadataStore): TermAndVote {
  const term = Math.max(0, store.end.epoch);
  return store.isAlone
    ? { term: term - 1, votedFor: null }
    : (store.votes.state ?? { term, votedFor: null });
}
