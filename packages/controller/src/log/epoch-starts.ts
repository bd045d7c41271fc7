// Where the epochs of the metadata log begin.

import type { EpochStart } from "@millrace/raft";
import type { Log } from "@millrace/storage";
import type { MetadataSnapshots } from "./metadata-snapshots.js";

/** The first one covers the record before the log. */
export function epochStarts({
  log,
  snapshots,
}: {
  readonly log: Log;
  readonly snapshots: MetadataSnapshots;
}): readonly EpochStart[] {
  const { leaderEpochs, logStartOffset } = log;
  const [first, ...rest] = leaderEpochs;
  if (logStartOffset === 0 || (first !== undefined && first.startOffset < logStartOffset)) {
    return leaderEpochs;
  }
  const epoch = snapshots.epochBefore(logStartOffset) ?? first?.epoch ?? 0;
  const before = { epoch, startOffset: logStartOffset - 1 };
  return first?.epoch === epoch ? [before, ...rest] : [before, ...leaderEpochs];
}
