// Decides which readers get a dead letter that was replayed for one group.

import type { RecordWalker } from "@millrace/protocol";
import { replayGroupOf } from "@millrace/protocol/internal";

export {
  mayHaveOwnHeader,
  REPLAY_TARGET_HEADER,
  replayTargetHeader,
} from "@millrace/protocol/internal";

/** Whether the walker's record was replayed to this topic for another group. */
export function isForOtherGroup(record: RecordWalker, topic: string, groupId: string): boolean {
  return (replayGroupOf(record, topic) ?? groupId) !== groupId;
}

/** The replays of a batch that its reader gets: those for its group, from an offset on. */
export interface OwnReplays {
  readonly groupId: string | undefined;
  readonly fromOffset: number;
}

export function isSkippedReplay(record: RecordWalker, topic: string, own: OwnReplays): boolean {
  const groupId = replayGroupOf(record, topic);
  return groupId !== undefined && (groupId !== own.groupId || record.offset < own.fromOffset);
}
