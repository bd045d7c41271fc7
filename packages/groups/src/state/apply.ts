// Applies each record to the state. Nothing is refused here: a log that is compacted while it is
// read may show an older record of one member beside a newer one of another.

import type { Place } from "@millrace/coordinator";
import type { GroupRecord, ProducerEpoch, ProducerId } from "@millrace/protocol";
import { classicRoundOf, setClassicMember, setClassicMembers } from "./apply-classic.js";
import type { DatedOffset } from "./dated-offset.js";
import {
  type ClassicMember,
  type ClassicRound,
  createGroup,
  type Group,
  type GroupState,
  type Holding,
  NEWS,
  pagesKey,
  type QueueDefaults,
  type Session,
  type WallClock,
} from "./group-state.js";
import { isSubscribed, withDeparture } from "./kept-departures.js";
import {
  fill,
  GROUP_BYTES,
  sizeOfClassicMember,
  sizeOfMember,
  sizeOfOffset,
  sizeOfPage,
  sizeOfPending,
} from "./size.js";

/** Applied and never written. */
export type VolatileRecord =
  | {
      readonly kind: "session";
      readonly groupId: string;
      readonly memberId: string;
      readonly session: Session;
    }
  | {
      readonly kind: "heartbeat";
      readonly groupId: string;
      readonly memberId: string;
      readonly commandId: number;
    }
  | {
      readonly kind: "topicNews";
      readonly groupId: string;
      readonly memberId: string;
      readonly hasTopicNews: boolean;
    }
  | { readonly kind: "unassigned"; readonly groupId: string }
  /** The group's partitions are being assigned. */
  | { readonly kind: "assigning"; readonly groupId: string; readonly atMs: number }
  | { readonly kind: "assigned"; readonly groupId: string; readonly change: number }
  | ({ readonly kind: "clock" } & WallClock)
  /** A classic group goes on to this phase. */
  | {
      readonly kind: "classicRound";
      readonly groupId: string;
      readonly epoch: number;
      readonly round: ClassicRound;
    }
  /** null: it is gone. */
  | {
      readonly kind: "classicMember";
      readonly groupId: string;
      readonly memberId: string;
      readonly member: ClassicMember | null;
    }
  | { readonly kind: "classicJoin"; readonly commandId: number }
  | {
      readonly kind: "transactionEnded";
      readonly producerId: ProducerId;
      readonly epoch: ProducerEpoch;
    };

type OffsetRecord = Extract<GroupRecord, { kind: "offset" }>;

export type StateRecord =
  | Exclude<GroupRecord, OffsetRecord>
  | (Omit<OffsetRecord, "body"> & { readonly body: DatedOffset | null })
  | VolatileRecord;

/** Keeps the group, and its epoch when its members are gone. */
export function groupRecord(groupId: string, epoch: number, share?: QueueDefaults): StateRecord {
  const body = { type: "consumer", epoch, classic: null };
  return { kind: "group", groupId, body: share ? { ...body, type: "share", share } : body };
}

/**
 * Producers whose last transaction is remembered. Only requests that were in flight when it ended
 * ask for it.
 */
const ENDED_MAX = 10_000;

type RecordOf<K extends StateRecord["kind"]> = Extract<StateRecord, { kind: K }>;
type Appliers = {
  readonly [K in StateRecord["kind"]]: (
    state: GroupState,
    record: RecordOf<K>,
    place: Place,
  ) => void;
};

export function applyRecord(state: GroupState, record: StateRecord, place: Place): void {
  const apply = appliers[record.kind] as (
    state: GroupState,
    record: StateRecord,
    place: Place,
  ) => void;
  apply(state, record, place);
}

const appliers: Appliers = {
  group(state, { groupId, body }, { timestampMs }) {
    if (body === null) {
      removeGroup(state, groupId);
      return;
    }
    const group = groupOf(state, groupId);
    const epoch = Math.max(group.epoch, body.epoch);
    const classic = classicRoundOf(group, body);
    const { share } = body;
    state.groups.set(groupId, { ...group, epoch, classic, share, changedAtMs: timestampMs });
    setClassicMembers(state, groupId, body.classic);
  },

  member(state, { groupId, memberId, body }, { timestampMs }) {
    const group = body === null ? state.groups.get(groupId) : groupOf(state, groupId);
    if (group === undefined) {
      return;
    }
    const before = group.members.get(memberId);
    const partitions = group.holdings.get(memberId)?.partitions ?? [];
    // A consumer that closes ends its subscription first, and leaves without partitions.
    if (isSubscribed(before) && !isSubscribed(body) && partitions.length > 0 && !group.share) {
      const departures = withDeparture(group.departures, { atMs: timestampMs, partitions });
      state.groups.set(groupId, { ...group, departures });
    }
    fill(state, -sizeOf(before, sizeOfMember));
    if (body === null) {
      group.members.delete(memberId);
      group.sessions.delete(memberId);
    } else {
      fill(state, sizeOfMember(body));
      group.members.set(memberId, body);
    }
    needAssignment(state, groupId);
  },

  target(state, { groupId, memberId, body }) {
    if (body === null) {
      state.groups.get(groupId)?.targets.delete(memberId);
    } else {
      groupOf(state, groupId).targets.set(memberId, body.partitions);
    }
  },

  current(state, { groupId, memberId, body }) {
    if (body === null) {
      state.groups.get(groupId)?.holdings.delete(memberId);
      return;
    }
    const group = groupOf(state, groupId);
    const { memberEpoch: epoch, partitions, releasing } = body;
    const heartbeat = group.holdings.get(memberId)?.heartbeat ?? 0;
    group.holdings.set(memberId, { epoch, partitions, releasing, heartbeat });
    if (epoch > group.epoch) {
      state.groups.set(groupId, { ...group, epoch });
    }
  },

  offset(state, { groupId, topicId, partition, body }, { timestampMs }) {
    if (body === null) {
      removeOffset(state, { groupId, topicId, partition });
      return;
    }
    const { offsets } = groupOf(state, groupId);
    let topic = offsets.get(topicId);
    if (topic === undefined) {
      topic = state.store.map(`offsets/${groupId}/${topicId}`);
      offsets.set(topicId, topic);
    }
    const before = topic.get(partition);
    const reachedAtMs =
      before?.offset === body.offset
        ? before.reachedAtMs
        : (body.firstCommittedAtMs ?? timestampMs);
    fill(state, sizeOfOffset(body) - sizeOf(before, sizeOfOffset));
    // Copy `progress`: as a view it would keep the whole buffer alive.
    const progress = body.progress === null ? null : body.progress.slice();
    const { isDormant, leaderEpoch, metadata, offset, positionEpoch } = body;
    topic.set(partition, {
      offset,
      leaderEpoch,
      metadata,
      progress,
      positionEpoch,
      ...(isDormant && { isDormant }),
      committedAtMs: timestampMs,
      reachedAtMs,
    });
  },

  page(state, record) {
    const { body, groupId, number } = record;
    const key = pagesKey(record);
    const pages = state.pages.get(key) ?? state.store.map(`pages/${key}`);
    const added = sizeOf(body ?? undefined, sizeOfPage) - sizeOf(pages.get(number), sizeOfPage);
    const groupBytes = (state.pageBytes.get(groupId) ?? 0) + added;
    fill(state, added);
    // A copy frees the buffer from which the record was read.
    setOrDelete(pages, number, body && { jobs: new Uint8Array(body.jobs) });
    setOrDelete(state.pages, key, pages.size === 0 ? null : pages);
    setOrDelete(state.pageBytes, groupId, groupBytes === 0 ? null : groupBytes);
  },

  bucket({ buckets }, { groupId, body }) {
    setOrDelete(buckets, groupId, body);
  },

  pending(state, { groupId, producerId, body }) {
    const key = `${producerId}/${groupId}`;
    fill(state, -sizeOf(state.pendingOffsets.get(key), sizeOfPending));
    if (body === null) {
      state.pendingOffsets.delete(key);
    } else {
      fill(state, sizeOfPending(body));
      state.pendingOffsets.set(key, { groupId, producerId, ...body });
    }
  },

  transactionEnded({ endedEpochs }, { producerId, epoch }) {
    endedEpochs.delete(producerId);
    endedEpochs.set(producerId, epoch);
    const [oldest] = endedEpochs.keys();
    if (endedEpochs.size > ENDED_MAX && oldest !== undefined) {
      endedEpochs.delete(oldest);
    }
  },

  session({ groups }, { groupId, memberId, session }) {
    groups.get(groupId)?.sessions.set(memberId, session);
  },

  heartbeat({ groups }, { groupId, memberId, commandId }) {
    changeHolding(groups.get(groupId), memberId, { heartbeat: commandId });
  },

  topicNews({ groups }, { groupId, memberId, hasTopicNews }) {
    changeHolding(groups.get(groupId), memberId, { hasTopicNews });
  },

  unassigned(state, { groupId }) {
    needAssignment(state, groupId);
  },

  assigning({ groups }, { groupId, atMs }) {
    const group = groups.get(groupId);
    if (group !== undefined) {
      groups.set(groupId, { ...group, assignedAtMs: atMs });
    }
  },

  assigned({ unassigned }, { groupId, change }) {
    if (unassigned.get(groupId) === change) {
      unassigned.delete(groupId);
    }
  },

  clock({ clock }, { aheadMs, steadySinceMs }) {
    clock.set("clock", { aheadMs, steadySinceMs });
  },

  classicRound(state, { groupId, epoch, round }) {
    state.groups.set(groupId, { ...groupOf(state, groupId), epoch, classic: round });
  },

  classicMember(state, { groupId, memberId, member }) {
    setClassicMember(state, { groupId, memberId }, member);
  },

  classicJoin({ joins }, { commandId }) {
    joins.set("newest", commandId);
  },
};

export function setOrDelete<Key, Value>(map: Map<Key, Value>, key: Key, value: Value | null): void {
  if (value === null) {
    map.delete(key);
  } else {
    map.set(key, value);
  }
}

function groupOf(state: GroupState, groupId: string): Group {
  let group = state.groups.get(groupId);
  if (group === undefined) {
    group = createGroup(state.store, groupId);
    state.groups.set(groupId, group);
    fill(state, GROUP_BYTES);
  }
  return group;
}

function needAssignment({ unassigned }: GroupState, groupId: string): void {
  const change = (unassigned.get(NEWS) ?? 0) + 1;
  unassigned.set(groupId, change);
  unassigned.set(NEWS, change);
}

function removeGroup(state: GroupState, groupId: string): void {
  const group = state.groups.get(groupId);
  if (group !== undefined) {
    const offsets = [...group.offsets.values()].flatMap((topic) => [...topic.values()]);
    fill(state, -offsets.reduce((sum, offset) => sum + sizeOfOffset(offset), 0));
    fill(state, -[...group.members.values()].reduce((sum, each) => sum + sizeOfMember(each), 0));
    for (const member of group.classicMembers.values()) {
      fill(state, -sizeOfClassicMember(member));
    }
    fill(state, -GROUP_BYTES);
    state.groups.delete(groupId);
    state.unassigned.delete(groupId);
  }
}

function removeOffset(
  state: GroupState,
  { groupId, topicId, partition }: Omit<RecordOf<"offset">, "kind" | "body">,
): void {
  const offsets = state.groups.get(groupId)?.offsets;
  const topic = offsets?.get(topicId);
  fill(state, -sizeOf(topic?.get(partition), sizeOfOffset));
  topic?.delete(partition);
  if (topic?.size === 0) {
    offsets?.delete(topicId);
  }
}

function sizeOf<Entry>(entry: Entry | undefined, measure: (entry: Entry) => number): number {
  return entry === undefined ? 0 : measure(entry);
}

function changeHolding(group: Group | undefined, memberId: string, change: Partial<Holding>): void {
  const holding = group?.holdings.get(memberId);
  if (holding !== undefined) {
    group?.holdings.set(memberId, { ...holding, ...change });
  }
}
