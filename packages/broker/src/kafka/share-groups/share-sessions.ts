// The share sessions of Kafka's clients: the partitions of a member at one broker, and an epoch
// that rises with each request. A session ends with its connection, which releases the member's
// locks.

import { MillraceError } from "@millrace/protocol";
import type { BrokerServices } from "../../broker-services.js";
import type { QueueHolder } from "../../queues/queue-holder.js";
import type { MemberName, QueuePlace } from "../../queues/queues.js";
import { KafkaRefusal } from "../translation/errors.js";
import type { KafkaCall } from "../translation/handler.js";

export const OPENS = 0;
export const CLOSES = -1;

const SHARE_SESSION_NOT_FOUND = 122;
const INVALID_SHARE_SESSION_EPOCH = 123;
const EPOCH_MAX = 0x7fffffff;
export const SESSION_PARTITIONS_MAX = 100_000;

export interface ShareSession {
  readonly name: MemberName;
  readonly holder: QueueHolder;
  /** By `placeKey`. */
  readonly places: Map<string, QueuePlace>;
  nextEpoch: number;
}

interface SessionRequest {
  readonly groupId: string | null;
  readonly memberId: string | null;
  readonly shareSessionEpoch: number;
}

const sessions = new WeakMap<QueueHolder, ShareSession>();

export const placeKey = ({ partition, topicId }: QueuePlace): string => `${topicId}:${partition}`;

function nameOf({ groupId, memberId }: SessionRequest): MemberName {
  if (!groupId || !memberId) {
    throw new MillraceError("INVALID_REQUEST", "a group id and a member id cannot be empty");
  }
  return { groupId, memberId };
}

/** Begins a session. The member keeps the locks of an earlier one on this connection. */
export function openSession(
  { queues }: BrokerServices,
  request: SessionRequest,
  { caller }: KafkaCall,
): ShareSession {
  const name = nameOf(request);
  const holder = queues.holder(caller, name);
  const session = { name, holder, places: new Map(), nextEpoch: 1 };
  sessions.set(holder, session);
  return session;
}

/** Returns the member's session, and counts the request. @throws KafkaRefusal */
export function continueSession(
  { queues }: BrokerServices,
  request: SessionRequest,
  { caller }: KafkaCall,
): ShareSession {
  const { shareSessionEpoch: epoch } = request;
  if (epoch === OPENS) {
    throw new KafkaRefusal(INVALID_SHARE_SESSION_EPOCH, "only a fetch opens a share session");
  }
  const holder = queues.findHolder(caller, nameOf(request));
  const session = holder && sessions.get(holder);
  if (session === undefined) {
    throw new KafkaRefusal(SHARE_SESSION_NOT_FOUND, "the member has no share session here");
  }
  if (epoch !== CLOSES && epoch !== session.nextEpoch) {
    const message = `the share session expects epoch ${session.nextEpoch}, not ${epoch}`;
    throw new KafkaRefusal(INVALID_SHARE_SESSION_EPOCH, message);
  }
  session.nextEpoch = (session.nextEpoch % EPOCH_MAX) + 1;
  return session;
}
