// The share sessions of Kafka's clients: the partitions of a member at one broker, and an epoch
// that rises with each request. A session serves every connection of its principal, because
// franz-go fetches on one and acknowledges on another. It ends with the connection that opened it,
// which releases the member's locks.

import { MillraceError } from "@millrace/protocol";
import { KafkaRefusal } from "../../../../kafka/translation/errors.js";
import type { KafkaCall } from "../../../../kafka/translation/handler.js";
import type { PartitionName } from "../../../../util/partition-map.js";
import type { MemberConnection, MemberName, Queues } from "../../delivery/queues.js";
import type { QueueHolder } from "../../jobs/queue-holder.js";
import type { QueueBroker } from "../../services.js";

export const OPENS = 0;
export const CLOSES = -1;

const SHARE_SESSION_NOT_FOUND = 122;
const INVALID_SHARE_SESSION_EPOCH = 123;
const EPOCH_MAX = 0x7fffffff;
export const SESSION_PARTITIONS_MAX = 100_000;

export interface ShareSession {
  readonly name: MemberName;
  readonly holder: QueueHolder;
  /** The connection that opened it. */
  readonly connection: MemberConnection;
  /** By `partitionKey`. */
  readonly partitionNames: Map<string, PartitionName>;
  nextEpoch: number;
  /** Removes it from the broker's sessions. */
  forget(): void;
}

interface SessionRequest {
  readonly groupId: string | null;
  readonly memberId: string | null;
  readonly shareSessionEpoch: number;
}

/** Each broker's sessions, by `keyOf`. */
const sessions = new WeakMap<Queues, Map<string, ShareSession>>();

function nameOf({ groupId, memberId }: SessionRequest): MemberName {
  if (!groupId || !memberId) {
    throw new MillraceError("INVALID_REQUEST", "a group id and a member id cannot be empty");
  }
  return { groupId, memberId };
}

function sessionsOf(queues: Queues): Map<string, ShareSession> {
  return sessions.getOrInsertComputed(queues, () => new Map<string, ShareSession>());
}

/** Member ids are no secret, so a session is hidden from other principals. */
const keyOf = ({ groupId, memberId }: MemberName, { access }: KafkaCall): string =>
  JSON.stringify([access.writer, groupId, memberId]);

/** Begins a session. The member keeps the locks of the session that this one replaces. */
export function openSession(
  { queues }: QueueBroker,
  request: SessionRequest,
  call: KafkaCall,
): ShareSession {
  const { caller: connection } = call;
  const name = nameOf(request);
  const key = keyOf(name, call);
  const all = sessionsOf(queues);
  const earlier = all.get(key);
  const holder = queues.holder(connection, name, earlier?.connection);
  earlier?.forget();
  const forget = (): void => {
    stopWatching();
    all.delete(key);
  };
  const stopWatching = connection.whenClosed(forget);
  const session = { name, holder, connection, partitionNames: new Map(), nextEpoch: 1, forget };
  if (connection.isOpen) {
    all.set(key, session);
  }
  return session;
}

/** Returns the member's session, and counts the request. @throws KafkaRefusal */
export function continueSession(
  { queues }: QueueBroker,
  request: SessionRequest,
  call: KafkaCall,
): ShareSession {
  const { shareSessionEpoch: epoch } = request;
  if (epoch === OPENS) {
    throw new KafkaRefusal(INVALID_SHARE_SESSION_EPOCH, "only a fetch opens a share session");
  }
  const session = sessionsOf(queues).get(keyOf(nameOf(request), call));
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

/** Ends the session and releases the member's locks, unless a later session has replaced it. */
export function closeSession(
  { queues }: QueueBroker,
  session: ShareSession,
  call: KafkaCall,
): void {
  if (sessionsOf(queues).get(keyOf(session.name, call)) === session) {
    session.forget();
    queues.leave(session.connection, session.name);
  }
}
