// The one table of wire errors (Kafka's codes and names) and the error every Millrace client
// throws.

interface WireErrorRow {
  readonly code: number;
  /** The same request may succeed later, unchanged. */
  readonly retriable: boolean;
  /** The client's metadata is out of date. */
  readonly refreshMetadata: boolean;
  /** A sentence for people, with the remedy. */
  readonly summary: string;
}

const row = (
  code: number,
  summary: string,
  flags: { retriable?: true; refreshMetadata?: true } = {},
): WireErrorRow => ({
  code,
  summary,
  retriable: flags.retriable ?? false,
  refreshMetadata: flags.refreshMetadata ?? false,
});
const retriable = { retriable: true } as const;
const stale = { retriable: true, refreshMetadata: true } as const;

/**
 * Kafka's numbers where Kafka has the error; Millrace's own from 1000. The flags are Kafka's too,
 * except where Millrace promises something else: an unknown topic, topic id or corrupt batch fails
 * at once (nothing is created by being mentioned, and a batch that is corrupt stays so), a broker
 * that shuts down is worth another try, and whatever points to a node that is no longer the right
 * one asks for fresh metadata.
 */
export const wireErrors = {
  NONE: row(0, "Success."),
  UNKNOWN_SERVER_ERROR: row(-1, "The broker failed unexpectedly; see its log."),
  OFFSET_OUT_OF_RANGE: row(1, "The offset is outside the partition's log; seek to a valid one."),
  CORRUPT_MESSAGE: row(2, "A record batch is corrupt: its size, format or CRC is wrong."),
  UNKNOWN_TOPIC_OR_PARTITION: row(
    3,
    "No such topic or partition; create it first: millrace topics create NAME.",
  ),
  LEADER_NOT_AVAILABLE: row(5, "The partition has no leader at the moment.", stale),
  NOT_LEADER_OR_FOLLOWER: row(6, "This broker does not lead the partition.", stale),
  REQUEST_TIMED_OUT: row(
    7,
    "The request took longer than its timeout; it may or may not have taken effect.",
    retriable,
  ),
  BROKER_NOT_AVAILABLE: row(8, "The broker is shutting down or not ready.", stale),
  REPLICA_NOT_AVAILABLE: row(9, "The replica is not available on this broker.", stale),
  MESSAGE_TOO_LARGE: row(10, "The batch is larger than the topic's max.message.bytes."),
  OFFSET_METADATA_TOO_LARGE: row(
    12,
    "The metadata of the committed offset exceeds offset.metadata.max.bytes.",
  ),
  NETWORK_EXCEPTION: row(13, "The connection broke before a response arrived.", stale),
  COORDINATOR_LOAD_IN_PROGRESS: row(14, "The coordinator is still loading.", retriable),
  COORDINATOR_NOT_AVAILABLE: row(15, "No coordinator is available.", stale),
  NOT_COORDINATOR: row(16, "This broker is not the coordinator.", stale),
  INVALID_TOPIC_EXCEPTION: row(
    17,
    "The topic name is not legal: 1 to 249 of a-z A-Z 0-9 . _ - and not . or ..",
  ),
  RECORD_LIST_TOO_LARGE: row(
    18,
    "The request exceeds the broker's size limit, or a batch its topic's segment.bytes.",
  ),
  NOT_ENOUGH_REPLICAS: row(19, "Fewer in-sync replicas than min.insync.replicas.", retriable),
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: row(
    20,
    "Written, but fewer in-sync replicas than min.insync.replicas.",
    retriable,
  ),
  INVALID_REQUIRED_ACKS: row(21, "acks must be 0, 1 or all."),
  ILLEGAL_GENERATION: row(22, "The group has a newer generation; rejoin it."),
  INCONSISTENT_GROUP_PROTOCOL: row(
    23,
    "The group's members use another protocol, or share no assignor with this member.",
  ),
  INVALID_GROUP_ID: row(24, "The group id is invalid: 1 to 249 characters."),
  UNKNOWN_MEMBER_ID: row(
    25,
    "The group does not know this member; release all partitions and rejoin.",
  ),
  INVALID_SESSION_TIMEOUT: row(26, "The session timeout is outside the broker's bounds."),
  REBALANCE_IN_PROGRESS: row(27, "The group is rebalancing; rejoin it.", retriable),
  GROUP_AUTHORIZATION_FAILED: row(30, "Not allowed on this group."),
  TOPIC_AUTHORIZATION_FAILED: row(29, "Not allowed on this topic."),
  CLUSTER_AUTHORIZATION_FAILED: row(31, "Not allowed on this cluster."),
  INVALID_TIMESTAMP: row(32, "A record's timestamp is outside the allowed range."),
  UNSUPPORTED_SASL_MECHANISM: row(33, "The broker does not know this authentication mechanism."),
  ILLEGAL_SASL_STATE: row(
    34,
    "The request is not valid in this connection state; send hello first.",
  ),
  UNSUPPORTED_VERSION: row(35, "The broker does not support this API or version."),
  TOPIC_ALREADY_EXISTS: row(36, "A topic of this name exists already."),
  INVALID_PARTITIONS: row(37, "The number of partitions is invalid."),
  INVALID_REPLICATION_FACTOR: row(
    38,
    "The replication factor is larger than the number of brokers, or below 1.",
  ),
  INVALID_REPLICA_ASSIGNMENT: row(39, "The replica assignment is invalid."),
  INVALID_CONFIG: row(40, "A configuration key or value is invalid."),
  NOT_CONTROLLER: row(41, "This node is not the active controller.", stale),
  INVALID_REQUEST: row(42, "The request is malformed."),
  UNSUPPORTED_FOR_MESSAGE_FORMAT: row(43, "The record format does not support this request."),
  POLICY_VIOLATION: row(44, "A policy of the cluster forbids this."),
  OUT_OF_ORDER_SEQUENCE_NUMBER: row(45, "The batch does not follow the last one of its producer."),
  DUPLICATE_SEQUENCE_NUMBER: row(
    46,
    "The batch was written before, too long ago to know its offset.",
  ),
  INVALID_PRODUCER_EPOCH: row(47, "A newer producer took over this producer id."),
  INVALID_TXN_STATE: row(48, "The transaction is in a state that does not allow this operation."),
  INVALID_PRODUCER_ID_MAPPING: row(
    49,
    "The coordinator does not know this producer; ask for a new producer id.",
  ),
  INVALID_TRANSACTION_TIMEOUT: row(50, "The timeout of the transaction is invalid."),
  CONCURRENT_TRANSACTIONS: row(
    51,
    "The producer's last transaction is still being ended; try again.",
    retriable,
  ),
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: row(53, "Not allowed with this transactional id."),
  KAFKA_STORAGE_ERROR: row(56, "The broker's disk failed for this partition.", stale),
  SASL_AUTHENTICATION_FAILED: row(
    58,
    "Authentication failed: the user name, password, token or cluster secret is wrong.",
  ),
  UNKNOWN_PRODUCER_ID: row(59, "The producer id was never issued; request a new one."),
  REASSIGNMENT_IN_PROGRESS: row(
    60,
    "Replicas of the partition are moving already; wait, or cancel that first.",
    retriable,
  ),
  NON_EMPTY_GROUP: row(68, "The group has members; stop them first."),
  GROUP_ID_NOT_FOUND: row(69, "No such group."),
  FETCH_SESSION_ID_NOT_FOUND: row(
    70,
    "The fetch session does not exist; start a new one.",
    retriable,
  ),
  INVALID_FETCH_SESSION_EPOCH: row(
    71,
    "The fetch session is at another epoch; start a new one.",
    retriable,
  ),
  FENCED_LEADER_EPOCH: row(
    74,
    "The leader epoch in the request is older than the broker's.",
    stale,
  ),
  UNKNOWN_LEADER_EPOCH: row(
    75,
    "The leader epoch in the request is newer than the broker's.",
    stale,
  ),
  UNSUPPORTED_COMPRESSION_TYPE: row(76, "This compression codec is not supported here."),
  STALE_BROKER_EPOCH: row(77, "The broker's registration is outdated; it must register again."),
  OFFSET_NOT_AVAILABLE: row(78, "The offset is not available yet.", retriable),
  MEMBER_ID_REQUIRED: row(79, "Rejoin with the member id in this response."),
  PREFERRED_LEADER_NOT_AVAILABLE: row(80, "The preferred replica is not in sync."),
  GROUP_MAX_SIZE_REACHED: row(81, "The group has as many members as the broker allows."),
  FENCED_INSTANCE_ID: row(82, "Another process has this member's instance id now."),
  ELIGIBLE_LEADERS_NOT_AVAILABLE: row(83, "No live replica may lead without losing records."),
  ELECTION_NOT_NEEDED: row(84, "The preferred replica is already the leader."),
  NO_REASSIGNMENT_IN_PROGRESS: row(85, "No replicas of the partition are moving."),
  INVALID_RECORD: row(87, "A record was refused; see the message."),
  UNSTABLE_OFFSET_COMMIT: row(
    88,
    "A transaction that commits this offset is still open; try again.",
    retriable,
  ),
  THROTTLING_QUOTA_EXCEEDED: row(89, "A quota is exceeded; slow down.", retriable),
  PRODUCER_FENCED: row(90, "A newer producer took over."),
  RESOURCE_NOT_FOUND: row(91, "No resource has this name."),
  DUPLICATE_RESOURCE: row(92, "A resource with this name exists already."),
  INVALID_UPDATE_VERSION: row(
    95,
    "The partition's state has changed; refresh the metadata.",
    stale,
  ),
  UNKNOWN_TOPIC_ID: row(100, "No topic has this id: it was deleted, or created again.", {
    refreshMetadata: true,
  }),
  DUPLICATE_BROKER_REGISTRATION: row(101, "Another running broker has this node id.", retriable),
  BROKER_ID_NOT_REGISTERED: row(102, "The cluster has no broker with this id."),
  INCONSISTENT_TOPIC_ID: row(103, "The topic id does not match the topic.", stale),
  INCONSISTENT_CLUSTER_ID: row(104, "This is another cluster than the one expected."),
  INELIGIBLE_REPLICA: row(107, "The replica cannot join the ISR: its broker is not active.", stale),
  FENCED_MEMBER_EPOCH: row(110, "The member does not own this partition."),
  UNRELEASED_INSTANCE_ID: row(
    111,
    "Another running member uses this group.instance.id; stop it first.",
    retriable,
  ),
  UNSUPPORTED_ASSIGNOR: row(112, "The broker does not know this assignor."),
  TRANSACTION_ABORTABLE: row(120, "The transaction was rolled back; run it again."),
  INVALID_RECORD_STATE: row(121, "The worker has lost the record's lock; it is delivered again."),
  FENCED_STATE_EPOCH: row(124, "The queue was reset, or has another leader; try again.", stale),
  /**
   * The broker's queues are full: the connection exceeded its credits, or all of them together did.
   */
  BROKER_OVERLOADED: row(1000, "The broker is at its limit of queued bytes; try again.", retriable),
  /** No space left on the broker's disk; reads go on. */
  STORAGE_FULL: row(
    1001,
    "The broker's disk is full; writes resume when space is freed.",
    retriable,
  ),
  /** Damage was found in the partition's log; it refuses writes. */
  PARTITION_QUARANTINED: row(
    1002,
    "The partition's log is corrupt and refuses writes; run millrace log verify.",
  ),
  RECORD_ID_PENDING: row(
    1100,
    "The leader cannot tell yet whether a record id is taken; try again.",
    retriable,
  ),
  TOO_MANY_RECORD_IDS: row(
    1101,
    "The broker's index of record ids is full; raise deduplication.ids.max, or shorten the window.",
  ),
  INVALID_SCHEDULE: row(
    1110,
    "The schedule's cron expression, time zone, interval or header is invalid.",
  ),
  VERSION_CONFLICT: row(
    1120,
    "The key has another version, and nothing was stored; read it again.",
  ),
  VERSION_LOST: row(
    1121,
    "The key's history no longer has that version; read the key from its start.",
  ),
  KEY_PENDING: row(1122, "The key waits for a transaction or for its index; try again.", retriable),
  APPEND_OUTCOME_UNKNOWN: row(
    1123,
    "An earlier attempt of the append may have been stored, and removed since.",
  ),
  REMOVAL_OUTCOME_UNKNOWN: row(
    1124,
    "An earlier attempt of the removal may have succeeded, and jobs were added since. They are kept; check them before you remove again.",
  ),
} as const satisfies Record<string, WireErrorRow>;

/** Errors of a client's own, never on the wire. */
export const clientErrors = {
  /** The client (or the iterator) was closed. */
  CLOSED: row(-1, "The client is closed."),
  CONNECTION_FAILED: row(-1, "No broker can be reached.", retriable),
  SSL_AUTHENTICATION_FAILED: row(-1, "The broker's certificate is not trusted."),
  DELIVERY_TIMEOUT: row(
    -1,
    "The record was not acknowledged within deliveryTimeoutMs; it may or may not be stored.",
    retriable,
  ),
  BUFFER_FULL: row(-1, "The producer's buffer stayed full for maxBlockMs.", retriable),
  ABORTED: row(-1, "The caller's signal aborted the operation."),
  INVALID_ARGUMENT: row(-1, "An argument is invalid."),
  INVALID_CONFIG_VALUE: row(-1, "An option is invalid."),
  CORRUPT_RECORD: row(-1, "A record could not be read."),
  RECORD_TOO_LARGE: row(-1, "The record is larger than the producer may send."),
  PROTOCOL_VIOLATION: row(-1, "The peer sent something the protocol does not allow."),
  UNCONFIRMED_END: row(
    -1,
    "A read to the end may lack records, because its broker is cut off or its mirror does not advance.",
    retriable,
  ),
  TRANSACTION_OPEN: row(-1, "A read to the end waits for an open transaction.", retriable),
  HISTORY_TOO_LARGE: row(-1, "The key has too many records for one read; pass a limit."),
  JOB_FAILED: row(-1, "The job has failed."),
  JOB_REMOVED: row(-1, "The job was removed."),
  STEPS_LOST: row(-1, "Some of the job's stored steps are missing."),
  NO_RESULT: row(-1, "The job has no stored result."),
  UNKNOWN_JOB: row(-1, "The queue knows no such job."),
} as const satisfies Record<string, WireErrorRow>;

export type WireErrorName = keyof typeof wireErrors;
export type ClientErrorName = keyof typeof clientErrors;
/** Every code that a `MillraceError` may carry. */
export type ErrorName = WireErrorName | ClientErrorName;

const namesByCode = new Map<number, WireErrorName>(
  Object.entries(wireErrors).map(([name, entry]) => [entry.code, name as WireErrorName]),
);

/** An unknown code (a newer peer's) reads as `UNKNOWN_SERVER_ERROR`. */
export function errorName(code: number): WireErrorName {
  return namesByCode.get(code) ?? "UNKNOWN_SERVER_ERROR";
}

export function errorCode(name: WireErrorName): number {
  return wireErrors[name].code;
}

const brand = Symbol.for("millrace.error");

export interface MillraceErrorOptions {
  readonly cause?: unknown;
  /** Overrides the table's `retriable`. */
  readonly retriable?: boolean;
  /** Overrides the default (`!retriable`). */
  readonly fatal?: boolean;
  /** The subject of the error: topic, partition, offset, ... */
  readonly details?: Readonly<Record<string, unknown>>;
}

/** Every error that Millrace throws. Its `code` is from a closed set. */
export class MillraceError extends Error {
  /**
   * `"AbortError"` where the caller's signal ended the wait, as platforms name it; else
   * `"MillraceError"`.
   */
  override readonly name: string;
  readonly code: ErrorName;
  /** Whether the same call may succeed later. */
  readonly retriable: boolean;
  /** Whether the producer, consumer or iterator that threw it cannot go on. */
  readonly fatal: boolean;
  /** Facts for programs, such as the topic and the partition. */
  readonly details: Readonly<Record<string, unknown>>;

  constructor(code: ErrorName, message?: string, options: MillraceErrorOptions = {}) {
    const entry =
      code in wireErrors
        ? wireErrors[code as WireErrorName]
        : clientErrors[code as ClientErrorName];
    super(
      `${code}: ${message ?? entry.summary}`,
      options.cause === undefined ? undefined : { cause: options.cause },
    );
    this.name = code === "ABORTED" ? "AbortError" : "MillraceError";
    this.code = code;
    this.retriable = options.retriable ?? entry.retriable;
    this.fatal = options.fatal ?? !this.retriable;
    this.details = options.details ?? {};
    Object.defineProperty(this, brand, { value: true });
  }

  /** The message without the code that it begins with. */
  get reason(): string {
    return reasonOf(this);
  }

  /** The metadata behind the request is out of date. */
  get refreshMetadata(): boolean {
    return this.code in wireErrors && wireErrors[this.code as WireErrorName].refreshMetadata;
  }
}

/** Works across duplicated installations, where `instanceof` does not. */
export function isMillraceError(value: unknown): value is MillraceError {
  return typeof value === "object" && value !== null && brand in value;
}

/**
 * Returns the message of any caught value, for the text of another error. Leaves out the code that
 * a `MillraceError`'s message begins with. Never throws.
 */
export function reasonOf(error: unknown): string {
  try {
    if (isMillraceError(error)) {
      return error.message.slice(error.code.length + ": ".length);
    }
    return error instanceof Error ? String(error.message) : String(error);
  } catch {
    return "an error without a message";
  }
}

/**
 * Something that does not follow the protocol or a format; carries the wire error to answer with.
 */
export class ProtocolError extends MillraceError {
  override readonly name = "ProtocolError";
}
