// A member's heartbeat: the first one joins the group, and each response has the assignment. The
// response waits until there is news for this member.

import type { Effects, Moment } from "@millrace/coordinator";
import { type CommandOf, type GroupCommand, type GroupDecision, refused } from "../command.js";
import { common, countOf, type TopicPartitions } from "../partitions.js";
import type { StateRecord } from "../state/apply.js";
import type { GroupState } from "../state/group-state.js";
import { rebalanceTimer, settleTimer } from "../timers.js";
import { join } from "./join.js";
import {
  connectionProblem,
  kindProblem,
  type Membership,
  membershipOf,
  sessionTimeoutMs,
  timeoutsOf,
} from "./membership.js";
import type { MemberEffects } from "./removal.js";
import { isSame, settingsProblem } from "./settings.js";
import { holdingRecord } from "./settle.js";

export function heartbeat(
  state: GroupState,
  command: CommandOf<"heartbeat">,
  at: Moment,
): GroupDecision<"heartbeat"> {
  const { request, client } = command;
  const { groupId, memberId, memberEpoch, settings } = request;
  const wrongKind = kindProblem(state, groupId, request.share !== undefined);
  if (wrongKind !== undefined) {
    return wrongKind;
  }
  const membership = membershipOf(state, request);
  if (membership === undefined && memberEpoch === 0) {
    return join(state, command, at);
  }
  if (membership === undefined || memberEpoch > membership.holding.epoch) {
    return refused(
      "UNKNOWN_MEMBER_ID",
      `${groupId} does not know ${memberId} any more; join again`,
    );
  }
  const problem =
    connectionProblem(membership, client) ??
    (settings === null ? undefined : settingsProblem(settings, state.config));
  if (problem !== undefined) {
    return problem;
  }
  const { group, holding, member } = membership;
  // A heartbeat may be decided several times. It takes effect once, and not at all when a later one
  // has.
  const effects = holding.heartbeat < at.commandId ? effectsOf(membership, request, at) : {};
  // Most of the session remains for the next heartbeat.
  const holdMs = Math.min(request.maxWaitMs, sessionTimeoutMs(member, state.config) / 3);
  const untilMs = at.submittedMs + holdMs;
  const isReplaced = holding.heartbeat > at.commandId;
  const bringsTopics = holding.hasTopicNews === true && !isReplaced;
  const isNews = memberEpoch < holding.epoch || isReplaced || bringsTopics;
  if (!isNews && at.monotonicMs < untilMs) {
    return { waitFor: group.holdings.changeOf(memberId), untilMs, ...effects };
  }
  const { epoch, partitions } = holding;
  const answer = { memberEpoch: epoch, partitions, ...timeoutsOf(member, state.config) };
  if (bringsTopics) {
    const told: StateRecord = { kind: "topicNews", groupId, memberId, hasTopicNews: false };
    return { answer, ...effects, volatile: [...(effects.volatile ?? []), told] };
  }
  return { answer, ...effects };
}

function effectsOf(
  membership: Membership,
  request: CommandOf<"heartbeat">["request"],
  at: Moment,
): Effects<StateRecord, GroupCommand> {
  const { groupId, memberId, member, holding } = membership;
  const { memberEpoch, partitions } = request;
  const released =
    memberEpoch === holding.epoch && partitions !== null
      ? release(membership, partitions, at)
      : none;
  const { regex, settings } = request;
  const changed: StateRecord[] =
    settings === null || isSame({ settings, regex }, member)
      ? []
      : [{ kind: "member", groupId, memberId, body: { settings, regex } }];
  return {
    records: [...released.records, ...changed],
    volatile: [{ kind: "heartbeat", groupId, memberId, commandId: at.commandId }],
    timers: released.timers,
  };
}

const none: MemberEffects = { records: [], timers: [] };

/**
 * Releases the partitions that the member was told to give up and no longer owns. It knows that it
 * was told: it named the newest epoch.
 */
function release(
  { groupId, memberId, holding }: Membership,
  has: readonly TopicPartitions[],
  { monotonicMs }: Moment,
): MemberEffects {
  if (holding.releasing.length === 0) {
    return none;
  }
  const lists = has.map((list) => ({ ...list, partitions: [...list.partitions].sort(ascending) }));
  const releasing = common(holding.releasing, lists);
  return countOf(releasing) === countOf(holding.releasing)
    ? none
    : {
        records: [holdingRecord({ groupId, memberId }, { ...holding, releasing })],
        timers: [
          settleTimer(groupId, monotonicMs),
          ...(releasing.length === 0 ? [rebalanceTimer({ groupId, memberId }, null)] : []),
        ],
      };
}

const ascending = (a: number, b: number): number => a - b;

/**
 * The member took too long: what it still gives up is taken away. Its commits for that are refused
 * from now on.
 */
export function rebalanceOver(
  state: GroupState,
  command: CommandOf<"rebalanceOver">,
  at: Moment,
): GroupDecision<"rebalanceOver"> {
  const membership = membershipOf(state, command);
  return membership === undefined
    ? { answer: undefined }
    : { answer: undefined, ...release(membership, [], at) };
}
