/**
 * Raft for logs of batches: inputs in, effects out. Pure: no I/O, no clock, no bytes.
 * @packageDocumentation
 */

export { epochBefore, isUpToDate } from "./log-view.js";
export { Raft } from "./raft.js";
export type { TimingOptions } from "./timing.js";
export type {
  BatchFacts,
  EpochStart,
  FollowerProgress,
  Input,
  LogEnd,
  LogState,
  Message,
  Outgoing,
  Output,
  RoleChange,
  SnapshotEnd,
  TermAndVote,
  Voter,
  VotersEntry,
} from "./types.js";
