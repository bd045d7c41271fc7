// Copies the delayed records that the source got between two cuts. Finished ones are only listed:
// they must wait here until the later cut is stored, because the earlier one still counts them.

import type { StoredCut, StoredTopic } from "../../../cuts/stored-cut.js";
import type { OwnDelayLog, WaitingCopy } from "../../scheduling/shared.js";
import { addSchemaIds, type SchemaId } from "../schemas/record-ids.js";
import type { SchemaFollower } from "../schemas/schema-follower.js";
import type { CutState, RemoteCut } from "../sources/remote-cut.js";
import { type Arrival, copyIdsOf } from "./arrival.js";

export interface DelayedCopy {
  readonly remote: RemoteCut;
  readonly state: CutState;
  readonly arrival: Arrival;
  /** The number that the cut will have. */
  readonly number: number;
  readonly previous: StoredCut | undefined;
  /** The topics of the previous cut. */
  readonly known: ReadonlyMap<string, StoredTopic>;
  readonly schemas: SchemaFollower | undefined;
}

/** A delayed record needs its schemas here before it, as any record does. */
async function admitSchemas(
  { arrival, schemas }: DelayedCopy,
  records: readonly WaitingCopy[],
): Promise<void> {
  for (const [topicId, own] of Map.groupBy(records, (record) => record.topicId)) {
    const ids = new Set<SchemaId>();
    for (const record of own) {
      addSchemaIds(ids, record);
    }
    const copy = arrival.find(({ sourceTopicId }) => sourceTopicId === topicId);
    if (copy !== undefined && ids.size > 0) {
      await schemas?.admitIds(copy.topic.name, ids);
    }
  }
}

export async function copyDelayed(
  own: OwnDelayLog,
  copy: DelayedCopy,
): Promise<StoredCut["schedule"]> {
  const { arrival, known, number, previous, remote, state } = copy;
  const copyIds = copyIdsOf(arrival);
  const topicIds = [...copyIds.keys()];
  const newIds = [...copyIds]
    .filter(([, copyId]) => !known.has(copyId))
    .map(([topicId]) => topicId);
  const schedule: StoredCut["schedule"][number][] = [];
  for (const [partition, { endOffset, stableOffset }] of remote.schedule?.partitions.entries() ??
    []) {
    const undecided = state.undecided
      .filter((it) => it.topicId === remote.schedule?.topicId && it.partition === partition)
      .map(({ firstOffset, producerId }) => ({ producerId, firstOffset }));
    const end = { stableOffset, endOffset, undecided };
    // Records behind an open transaction are read again, because its outcome was unknown.
    const from = previous?.schedule[partition]?.end.stableOffset ?? 0;
    const earlier = { stableOffset: from, endOffset: from, undecided: [] };
    const ranges = [
      ...(newIds.length > 0 ? [{ topicIds: newIds, offset: 0, end: earlier }] : []),
      { topicIds, offset: from, end },
    ];
    // A token can be finished and wait again later, so a tombstone counts only for its own offset.
    const offsets = new Map<string, number>();
    const finished = new Set<string>();
    for (const range of ranges) {
      // The known topics' tombstones before `from` were applied by earlier cuts.
      const isUnread = range.end === end;
      for await (const page of remote.changes({ ...range, partition })) {
        await admitSchemas(copy, page.records);
        const records = page.records.map((it) => ({
          ...it,
          topicId: copyIds.get(it.topicId) ?? "",
        }));
        for (const { offset, token } of records) {
          offsets.set(token, offset);
          finished.delete(token);
        }
        const tokens = page.finished
          .filter(({ offset, token }) =>
            offsets.has(token) ? offsets.get(token) === offset : isUnread,
          )
          .map(({ token }) => token);
        for (const token of await own.add(partition, { records, tokens }, number)) {
          finished.add(token);
        }
      }
    }
    const arrived = state.arrived.filter(
      ({ schedulePartition }) => schedulePartition === partition,
    );
    schedule.push({ end, finished: [...finished, ...arrived.flatMap((it) => it.tokens)] });
  }
  return schedule;
}
