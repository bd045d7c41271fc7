// Consumer groups as a state machine for `@millrace/coordinator`: which function decides which
// command, and what a new leader begins with.

import type { Moment, StateMachine, TimerChange } from "@millrace/coordinator";
import { decodeGroupRecord, encodeGroupRecord, type GroupRecord } from "@millrace/protocol";
import { assign, dueAssignments, topicsChanged } from "./assignment/assign.js";
import { joinClassic } from "./classic/join.js";
import {
  classicSessionOver,
  heardClassic,
  heartbeatClassic,
  leaveClassic,
} from "./classic/requests.js";
import { joinOver } from "./classic/round.js";
import { syncClassic, syncOver } from "./classic/sync.js";
import type {
  CommandKind,
  CommandOf,
  GroupAnswer,
  GroupCommand,
  GroupDecision,
} from "./command.js";
import { type GroupsConfig, groupsConfigDefaults } from "./groups-config.js";
import { disconnected } from "./members/disconnected.js";
import { heard } from "./members/heard.js";
import { heartbeat, rebalanceOver } from "./members/heartbeat.js";
import { leave } from "./members/leave.js";
import { rebalanceTimeoutMs, timeoutsOf } from "./members/membership.js";
import { sessionOver } from "./members/removal.js";
import { settle } from "./members/settle.js";
import { commit, commitAll } from "./offsets/commit.js";
import { deleteGroup, deleteOffsets, topicsRemoved } from "./offsets/deletion.js";
import { expireOffsets } from "./offsets/expiry.js";
import { fetchOffsets } from "./offsets/fetch.js";
import { withFirstCommit } from "./offsets/first-commits.js";
import { commitLater, transactionEnded } from "./offsets/pending.js";
import { restoreOffsets } from "./offsets/restore.js";
import { describe, list } from "./operations/describe.js";
import { queueBucket } from "./queues/queue-buckets.js";
import { orphanedPages } from "./queues/queue-pages.js";
import { createQueue, queuePartitions, queueState, resetQueue } from "./queues/queue-state.js";
import { applyRecord, type StateRecord } from "./state/apply.js";
import { createGroupState, type GroupState } from "./state/group-state.js";
import { rebalanceTimer, sessionTimer, settleTimer } from "./timers.js";

export type GroupMachine = StateMachine<GroupState, GroupCommand, GroupAnswer, StateRecord>;

type Deciders = {
  readonly [K in CommandKind]: (
    state: GroupState,
    command: CommandOf<K>,
    at: Moment,
  ) => GroupDecision<K>;
};

const isClassic = ({ groups }: GroupState, groupId: string): boolean =>
  (groups.get(groupId)?.classicMembers.size ?? 0) > 0;

const deciders: Deciders = {
  heard: (state, command, at) =>
    (isClassic(state, command.groupId) ? heardClassic : heard)(state, command, at),
  heartbeat,
  leave: (state, command, at) =>
    (isClassic(state, command.request.groupId) ? leaveClassic : leave)(state, command, at),
  joinClassic,
  syncClassic,
  heartbeatClassic,
  commit,
  commitAll,
  commitLater,
  transactionEnded,
  fetch: fetchOffsets,
  queueState,
  queueBucket,
  queuePartitions,
  createQueue,
  resetQueue,
  restoreOffsets,
  barrier: () => ({ answer: undefined }),
  list,
  describe,
  delete: deleteGroup,
  deleteOffsets,
  disconnected,
  topicsChanged,
  topicsRemoved,
  dueAssignments,
  assign,
  sessionOver: (state, command, at) =>
    (isClassic(state, command.groupId) ? classicSessionOver : sessionOver)(state, command, at),
  rebalanceOver,
  settle,
  joinOver,
  syncOver,
  expireOffsets,
};

/** The time that members have to find a restarted coordinator. Clients try about once a second. */
const RETURN_MS = 5_000;

export interface GroupMachineOptions {
  readonly config?: GroupsConfig | undefined;
  /** See `GroupState`. Default: nothing. */
  readonly filledElsewhere?: (() => number) | undefined;
  /** @internal See `GroupState`. Default: there is none. */
  readonly memoryProblem?: (() => string | undefined) | undefined;
  /**
   * No other node ever led these groups, so each connection of a member ended with the process
   * before. Default: others may have.
   */
  readonly isAlone?: (() => boolean) | undefined;
}

export function createGroupMachine({
  config = groupsConfigDefaults,
  filledElsewhere = () => 0,
  memoryProblem = () => undefined,
  isAlone = () => false,
}: GroupMachineOptions = {}): GroupMachine {
  return {
    notLeader: "NOT_COORDINATOR",
    codec: {
      encode: (record) => encodeGroupRecord(record as GroupRecord),
      // A stored offset has had its epoch since its commit, unless an earlier release has written it.
      decode: (key, value) => decodeGroupRecord(key, value) as StateRecord | undefined,
    },
    create: (store) => createGroupState(store, { config, filledElsewhere, memoryProblem }),
    decide(state, command, at) {
      const decide = deciders[command.kind] as (
        state: GroupState,
        command: GroupCommand,
        at: Moment,
      ) => GroupDecision<CommandKind>;
      const decision = withFirstCommits(state, command, decide(state, command, at), at.nowMs);
      // The writers of pages delete those that they do not need.
      const keepsPages = command.kind === "queueState" || command.kind === "restoreOffsets";
      return keepsPages || state.pages.size === 0 ? decision : withoutOrphans(state, decision);
    },
    apply: applyRecord,
    lead: (state, at) => ({ answer: undefined, timers: [...firstTimers(state, at, isAlone())] }),
  };
}

function withFirstCommits(
  state: GroupState,
  { kind }: GroupCommand,
  decision: GroupDecision<CommandKind>,
  nowMs: number,
): GroupDecision<CommandKind> {
  return kind === "queueState" || "error" in decision || decision.records === undefined
    ? decision
    : {
        ...decision,
        records: decision.records.map((record) => withFirstCommit(state, record, nowMs)),
      };
}

/** A queue's pages go with the offset that is reset or deleted, whichever command does that. */
function withoutOrphans(
  state: GroupState,
  decision: GroupDecision<CommandKind>,
): GroupDecision<CommandKind> {
  const records = "error" in decision ? [] : (decision.records ?? []);
  const orphans = orphanedPages(state, records);
  return orphans.length === 0
    ? decision
    : { ...decision, records: [...orphans, ...records], isDivisible: true };
}

/**
 * Every member gets a full session, since its connection to the former leader may still stand. If
 * that cannot be, a member that lives comes soon, and what others had is not kept from those who
 * are there.
 */
function* firstTimers(
  { config, groups }: GroupState,
  { monotonicMs }: Moment,
  isAlone: boolean,
): Generator<TimerChange<GroupCommand>, void, void> {
  for (const [groupId, { classicMembers, holdings, members }] of groups) {
    for (const [memberId, { sessionTimeoutMs: timeoutMs }] of classicMembers) {
      yield sessionTimer({ groupId, memberId }, monotonicMs + timeoutMs);
    }
    for (const [memberId, member] of members) {
      const name = { groupId, memberId };
      const { graceMs, sessionTimeoutMs: sessionMs } = timeoutsOf(member, config);
      const returnMs = Math.min(sessionMs, Math.max(graceMs, RETURN_MS));
      yield sessionTimer(name, monotonicMs + (isAlone ? returnMs : sessionMs));
      if ((holdings.get(memberId)?.releasing.length ?? 0) > 0) {
        yield rebalanceTimer(name, monotonicMs + rebalanceTimeoutMs(member, config));
      }
    }
    yield settleTimer(groupId, monotonicMs);
  }
}
