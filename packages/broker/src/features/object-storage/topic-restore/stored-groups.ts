// Reads a backup's `__consumer_offsets` for one topic: the positions of its groups, and the
// outcomes of the transactions that have no markers yet.

import { CONSUMER_OFFSETS_TOPIC } from "@millrace/controller";
import type { TopicId } from "@millrace/protocol";
import {
  CoordinatorState,
  type IsCommitted,
  isAmong,
  type TransactionName,
} from "../../../cuts/coordinator-state.js";
import type { StoredGroup } from "../../feature-state.js";
import type { Backup } from "../backups/backups.js";
import { entriesOf, isAtCut, readIntact } from "./part.js";

export interface StoredGroups {
  readonly groups: ReadonlyMap<string, StoredGroup>;
  readonly isCommitted: IsCommitted;
}

/** @throws MillraceError `CORRUPT_MESSAGE` */
export async function readGroups(backup: Backup, topicId: TopicId): Promise<StoredGroups> {
  const states: CoordinatorState[] = [];
  const commits: TransactionName[][] = [];
  for (const entry of entriesOf(backup, CONSUMER_OFFSETS_TOPIC).values()) {
    const state = new CoordinatorState();
    await readIntact(backup, entry, (batches) => state.apply(batches));
    states.push(state);
    // A coordinator from another moment may mean another transaction of the same producer.
    commits.push(isAtCut(entry) ? state.commits : []);
  }
  const isCommitted = isAmong(commits.flat());
  const groups = new Map<string, StoredGroup>();
  for (const state of states) {
    const positions = state.positions(isCommitted).filter((it) => it.topicId === topicId);
    for (const record of positions) {
      const { groupId, partition } = record;
      const group = groups.get(groupId) ?? { share: state.settingsOf(groupId), offsets: new Map() };
      const epoch = state.epochOf(groupId, record.body);
      group.offsets.set(partition, { ...state.positionOf(record), epoch });
      groups.set(groupId, group);
    }
  }
  return { groups, isCommitted };
}
