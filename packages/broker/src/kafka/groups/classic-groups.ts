// Classic groups: members that a coordinator gathers, and of whom one assigns the partitions. The
// members' subscriptions and assignments are bytes that the broker does not read.

import { MillraceError } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { connectionOf } from "../../handlers/groups/groups.js";
import { ofGroup } from "../../requests/authorization.js";
import { cut } from "../../util/cut.js";
import { kafkaCode } from "../translation/errors.js";
import type { KafkaOperation } from "../translation/handler.js";
import { ask } from "../translation/native.js";

type Services = Needs<"advertisedUrl" | "controller" | "groups" | "nodeId" | "runtime">;

/** From this version on a new member is given its id first, and joins with it (KIP-394). */
const KNOWN_MEMBERS_FROM = 4;
/** From this version on a response without a protocol names it as null, not as "" (KIP-559). */
const NULL_PROTOCOL_FROM = 7;
const SKIPS_ASSIGNMENT_FROM = 9;
/** A member id is this much of the client id, and a UUID. */
const MEMBER_PREFIX_MAX = 200;
/**
 * Ways to assign partitions that one member may know. Clients know one to five; the coordinator
 * compares all members'.
 */
const PROTOCOLS_MAX = 100;
const noBytes = new Uint8Array(0);

/** Bytes that outlive their request: they are views of its message. */
const kept = (bytes: Uint8Array): Uint8Array => Uint8Array.from(bytes);

export const joinGroup: KafkaOperation<"joinGroup", Services> = {
  authorize: { group: "read", whole: ofGroup },
  audit: "none",
  quota: "exempt",
  async handle(broker, request, call) {
    const { groupId, groupInstanceId, memberId, protocolType, sessionTimeoutMs } = request;
    if (request.protocols.length > PROTOCOLS_MAX) {
      throw new MillraceError("INVALID_REQUEST", `more than ${PROTOCOLS_MAX} protocols`);
    }
    const coordinator = await broker.groups.whenLoaded(groupId);
    const joined = await coordinator.joinClassic(
      {
        groupId,
        memberId,
        instanceId: groupInstanceId,
        clientPrefix:
          cut(groupInstanceId ?? call.caller.clientId ?? "", MEMBER_PREFIX_MAX) || undefined,
        sessionTimeoutMs,
        // Version 0 lacks it, and kafkajs writes 0 when its user sets nothing.
        rebalanceTimeoutMs:
          request.rebalanceTimeoutMs > 0 ? request.rebalanceTimeoutMs : sessionTimeoutMs,
        protocolType,
        protocols: request.protocols.map(({ name, metadata }) => ({
          name,
          metadata: kept(metadata),
        })),
        requiresKnownMember: call.version >= KNOWN_MEMBERS_FROM && groupInstanceId === null,
        canSkipAssignment: call.version >= SKIPS_ASSIGNMENT_FROM,
      },
      connectionOf(call),
    );
    if (joined.error !== undefined) {
      return notJoined(MEMBER_ID_REQUIRED, joined.memberId, call.version);
    }
    return {
      errorCode: 0,
      generationId: joined.generationId,
      skipAssignment: joined.skipsAssignment === true,
      protocolType: joined.protocolType,
      protocolName: joined.protocolName,
      leader: joined.leaderId,
      memberId: joined.memberId,
      members: joined.members.map(({ instanceId, ...member }) => ({
        ...member,
        groupInstanceId: instanceId,
      })),
    };
  },
  refuse: ({ memberId }, { errorCode }, version) => notJoined(errorCode, memberId, version),
};

const notJoined = (errorCode: number, memberId: string, version: number) => ({
  errorCode,
  protocolName: version >= NULL_PROTOCOL_FROM ? null : "",
  leader: "",
  memberId,
  members: [],
});

const MEMBER_ID_REQUIRED = 79;

export const syncGroup: KafkaOperation<"syncGroup", Services> = {
  authorize: { group: "read", whole: ofGroup },
  audit: "none",
  quota: "exempt",
  async handle(broker, { assignments, groupId, groupInstanceId, ...request }, call) {
    const synced = await broker.groups.of(groupId).syncClassic(
      {
        ...request,
        groupId,
        instanceId: groupInstanceId,
        assignments: assignments.map((one) => ({ ...one, assignment: kept(one.assignment) })),
      },
      connectionOf(call),
    );
    return { errorCode: 0, ...synced };
  },
  refuse: (_, { errorCode }) => ({ errorCode, assignment: noBytes }),
};

export const heartbeat: KafkaOperation<"heartbeat", Services> = {
  authorize: { group: "read", whole: ofGroup },
  audit: "none",
  quota: "exempt",
  async handle(broker, { groupId, groupInstanceId, ...request }, call) {
    await broker.groups
      .of(groupId)
      .heartbeatClassic({ ...request, groupId, instanceId: groupInstanceId }, connectionOf(call));
    return { errorCode: 0 };
  },
  refuse: (_, { errorCode }) => ({ errorCode }),
};

const LISTS_MEMBERS_FROM = 3;

export const leaveGroup: KafkaOperation<"leaveGroup", Services> = {
  authorize: { group: "read", whole: ofGroup },
  audit: "none",
  quota: "exempt",
  async handle(broker, { groupId, memberId, members }, call) {
    const hasList = call.version >= LISTS_MEMBERS_FROM;
    const leaving = hasList ? members : [{ memberId, groupInstanceId: null }];
    const request = {
      groupId,
      members: leaving.map((member) => ({
        memberId: member.memberId === "" ? null : member.memberId,
        instanceId: member.groupInstanceId,
      })),
      isRestarting: false,
    };
    const left = await ask(broker, "leaveGroup", request, call);
    const results = left.members.map((member) => ({
      memberId: member.memberId ?? "",
      groupInstanceId: member.instanceId,
      errorCode: kafkaCode(member.errorCode),
    }));
    return { errorCode: hasList ? 0 : (results[0]?.errorCode ?? 0), members: results };
  },
  refuse: (_, { errorCode }) => ({ errorCode, members: [] }),
};
