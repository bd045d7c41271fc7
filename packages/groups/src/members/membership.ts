// Finding a member, and what its settings mean.

import type { MemberName } from "../command.js";
import type { GroupsConfig } from "../groups-config.js";
import type { StateRecord } from "../state/apply.js";
import type {
  ClientInfo,
  Group,
  GroupState,
  Holding,
  Member,
  Session,
} from "../state/group-state.js";

export interface Membership extends MemberName {
  readonly group: Group;
  readonly member: Member;
  readonly holding: Holding;
}

export function membershipOf(
  state: GroupState,
  { groupId, memberId }: MemberName,
): Membership | undefined {
  const group = state.groups.get(groupId);
  const member = group?.members.get(memberId);
  const holding = group?.holdings.get(memberId);
  return group === undefined || member === undefined || holding === undefined
    ? undefined
    : { groupId, memberId, group, member, holding };
}

/**
 * Refuses one name for a share group and a consumer group, even while the group is empty: their
 * offsets mean different things.
 */
export function kindProblem(
  { groups }: GroupState,
  groupId: string,
  wantsShare: boolean,
): { readonly error: "INCONSISTENT_GROUP_PROTOCOL"; readonly message: string } | undefined {
  const group = groups.get(groupId);
  if (group === undefined || wantsShare === (group.share !== undefined)) {
    return undefined;
  }
  const [is, wanted] = wantsShare ? ["consumer group", "queue"] : ["queue", "consumer group"];
  return {
    error: "INCONSISTENT_GROUP_PROTOCOL",
    message: `${groupId} is a ${is} and cannot be used as a ${wanted}; name another group, or delete this one`,
  };
}

export function memberWithInstance(group: Group, instanceId: string | null): string | undefined {
  const members = instanceId === null ? [] : [...group.members];
  return members.find(([, { settings }]) => settings.instanceId === instanceId)?.[0];
}

export function sessionTimeoutMs({ settings }: Member, config: GroupsConfig): number {
  return settings.sessionTimeoutMs || config.sessionTimeoutMs;
}

/** Members may ask for any time, but others wait for their partitions. */
const REBALANCE_TIMEOUT_MAX_MS = 1_800_000;

/** How long a member may take to give up a partition. */
export function rebalanceTimeoutMs({ settings }: Member, config: GroupsConfig): number {
  return Math.min(
    settings.rebalanceTimeoutMs || config.rebalanceTimeoutMs,
    REBALANCE_TIMEOUT_MAX_MS,
  );
}

/**
 * How long a member keeps its partitions, without a connection and without a word. One with an
 * instance id is expected back.
 */
export function timeoutsOf(
  member: Member,
  config: GroupsConfig,
): { readonly graceMs: number; readonly sessionTimeoutMs: number } {
  const sessionMs = sessionTimeoutMs(member, config);
  const graceMs = member.settings.instanceId === null ? config.disconnectGraceMs : sessionMs;
  return { graceMs, sessionTimeoutMs: sessionMs };
}

/**
 * Why a request on this connection changes nothing, if it does not. A client connects again only
 * when it has given up its last connection. A request that still arrives there is older, and would
 * undo what the client did since. Kafka's clients are exempt: they use several connections side by
 * side.
 */
export function connectionProblem(
  { group, memberId }: Membership,
  { connection, keepsSessions }: ClientInfo,
): { readonly error: "NETWORK_EXCEPTION"; readonly message: string } | undefined {
  return keepsSessions !== true &&
    connection < (group.sessions.get(memberId)?.client.connection ?? 0)
    ? {
        error: "NETWORK_EXCEPTION",
        message: `${memberId} has used a later connection since; send everything there`,
      }
    : undefined;
}

/** The member is without a connection. */
export function disconnection(name: MemberName, { client }: Session): StateRecord {
  const { groupId, memberId } = name;
  return { kind: "session", groupId, memberId, session: { client, isConnected: false } };
}
