// Offsets in transactions of Kafka's clients, which commit them before the transaction ends. Until
// then, a request for them must be retried.

import { type CommandOf, type GroupDecision, refused } from "../command.js";
import type { StateRecord } from "../state/apply.js";
import { dated } from "../state/dated-offset.js";
import type { GroupState, PendingOffsets } from "../state/group-state.js";
import { decideCommit } from "./commit.js";

export function commitLater(
  state: GroupState,
  { epoch, producerId, request }: CommandOf<"commitLater">,
): GroupDecision<"commitLater"> {
  if (epoch < (state.endedEpochs.get(producerId) ?? -1)) {
    return refused("INVALID_TXN_STATE", "the transaction has ended");
  }
  const decision = decideCommit(state, request, { isInTransaction: true });
  if ("error" in decision) {
    return decision;
  }
  const { groupId } = request;
  const before = state.pendingOffsets.get(`${producerId}/${groupId}`);
  const offsets = new Map(
    before?.epoch === epoch ? before.offsets.map((each) => [placeOf(each), each]) : [],
  );
  const others: StateRecord[] = [];
  for (const record of decision.records) {
    if (record.kind === "offset" && record.body !== null) {
      const { partition, topicId } = record;
      const { leaderEpoch, metadata, offset, positionEpoch } = record.body;
      const one = { topicId, partition, offset, leaderEpoch, metadata, positionEpoch };
      offsets.set(placeOf(one), one);
    } else {
      others.push(record);
    }
  }
  const body = { epoch, offsets: [...offsets.values()] };
  return {
    answer: decision.answer,
    records: [...others, { kind: "pending", groupId, producerId, body }],
  };
}

export function transactionEnded(
  { groups, pendingOffsets }: GroupState,
  { epoch, isCommit, keepsEpoch, producerId }: CommandOf<"transactionEnded">,
): GroupDecision<"transactionEnded"> {
  const ended = [...pendingOffsets.values()].filter(
    (each) =>
      each.producerId === producerId && (keepsEpoch ? each.epoch === epoch : each.epoch < epoch),
  );
  const records = ended.flatMap(({ groupId, offsets }): readonly StateRecord[] => {
    const counts = isCommit && groups.has(groupId);
    return [
      ...(counts ? offsets : []).map((each): StateRecord => {
        const { partition, positionEpoch = "in leaderEpoch", topicId } = each;
        const body = dated({ ...each, progress: null }, positionEpoch);
        return { kind: "offset", groupId, topicId, partition, body };
      }),
      { kind: "pending", groupId, producerId, body: null },
    ];
  });
  return {
    answer: undefined,
    records,
    volatile: keepsEpoch ? [] : [{ kind: "transactionEnded", producerId, epoch }],
    mayUseReserve: true,
    // A group's pending record goes last, so a repeated marker completes an interrupted change.
    isDivisible: true,
  };
}

type PartitionOfTopic = Pick<PendingOffsets["offsets"][number], "partition" | "topicId">;

const placeOf = ({ partition, topicId }: PartitionOfTopic): string => `${topicId}/${partition}`;

/**
 * Says of a partition of the group whether a transaction is about to commit another offset for it.
 */
export function pendingIn(
  { pendingOffsets }: GroupState,
  groupId: string,
): (place: PartitionOfTopic) => boolean {
  const ofGroup = [...pendingOffsets.values()].filter((each) => each.groupId === groupId);
  const places = new Set(ofGroup.flatMap(({ offsets }: PendingOffsets) => offsets.map(placeOf)));
  return (place) => places.size > 0 && places.has(placeOf(place));
}
