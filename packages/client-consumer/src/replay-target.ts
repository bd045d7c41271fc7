// Decides which readers get a dead letter that was replayed for one group.

import type { RecordWalker } from "@millrace/protocol";
import { isSealed, replayGroupOf } from "@millrace/protocol/internal";

export {
  mayHaveOwnHeader,
  REPLAY_SEAL_HEADER,
  REPLAY_TARGET_HEADER,
  replaySealHeader,
  replayTargetHeader,
} from "@millrace/protocol/internal";

/** Whether the walker's record was replayed to this topic for another group. */
export function isForOtherGroup(record: RecordWalker, topic: string, groupId: string): boolean {
  return (replayGroupOf(record, topic) ?? groupId) !== groupId;
}

/** The replays of a batch that its reader gets. Without either field, it gets those for any group. */
export interface OwnReplays {
  /** The consumer's group. Records that were replayed for another group are left out. */
  readonly groupId?: string | undefined;
  /** The group has had its replays below this offset. */
  readonly replaysFrom?: number | undefined;
  /** Hears of each such replay that is left out. */
  readonly onOwnSkipped?: ((topic: string, offset: number) => void) | undefined;
}

export function isSkippedReplay(
  record: RecordWalker,
  topic: string,
  { groupId, onOwnSkipped, replaysFrom }: OwnReplays,
): boolean {
  if (groupId === undefined && replaysFrom === undefined) {
    return false;
  }
  const target = replayGroupOf(record, topic);
  if (target === undefined) {
    return false;
  }
  if (target !== groupId) {
    return groupId !== undefined || isSealed(record);
  }
  const isRepeated = record.offset < (replaysFrom ?? 0) && isSealed(record);
  if (isRepeated) {
    onOwnSkipped?.(topic, record.offset);
  }
  return isRepeated;
}
