// The records of `__consumer_offsets`, by which the coordinator remembers groups. A key is an array that begins with its type
// (Kafka's number where Kafka has the record), encoded in the fewest bytes. A value is an `internal-record` with the
// body below; without a value the record is deleted.

import {
  array,
  boolean,
  bytes,
  type Infer,
  integer,
  map,
  nullable,
  optional,
  type Schema,
  sparse,
  text,
  tuple,
  uuid,
  withOptional,
} from "../../schema.js";
import { count, int32, safeInteger } from "../fields.js";
import {
  groupEpoch,
  groupId,
  memberId,
  memberSettings,
  ownedPartitions,
  queueDefaults,
  topicPartitions,
} from "./groups.js";

/**
 * The coordinator's stamp: the leader epoch after which a position knows no record; -1 if it is unknown.
 * Absent in a queue's position, whose metadata has it, and where a member has committed its own epoch.
 */
const positionEpoch = sparse<number | undefined>(int32, undefined);

/** The committed offset of a partition. */
export const offsetRecordKey = tuple({
  type: integer(1, 1),
  groupId,
  topicId: uuid,
  partition: count,
});
export const offsetRecord = /* @__PURE__ */ withOptional<"firstCommittedAtMs" | "isDormant">()(
  tuple({
    /** The offset of the next record to process. It was committed at the record's timestamp. */
    offset: integer(0),
    leaderEpoch: int32,
    metadata: optional(nullable(text()), null),
    /** One `offset-progress` as CBOR. */
    progress: optional(nullable(bytes(65536)), null),
    /** The time of the offset's first commit, if this one repeats it or has `positionEpoch`. It is only for display. */
    firstCommittedAtMs: sparse<number | undefined>(safeInteger, undefined),
    positionEpoch,
    /** A restore has put the offset into a copy that the group has not read since. Only a request for its partition shows it. */
    isDormant: sparse<boolean | undefined>(boolean, undefined),
  }),
);

/** The parked jobs among 256 offsets of a queue's partition. */
export const pageRecordKey = tuple({
  type: integer(20, 20),
  groupId,
  topicId: uuid,
  partition: count,
  number: integer(0),
});
export const pageRecord = tuple({ jobs: bytes(2048) });

/** The token bucket of a queue with a slow rate limit. */
export const bucketRecordKey = tuple({ type: integer(21, 21), groupId });
export const bucketRecord = tuple({
  /** The bucket holds the tokens that have arrived since this time. */
  emptyAtMs: safeInteger,
});

/** Offsets that count once a transaction of a client of Kafka is committed. */
export const pendingRecordKey = tuple({
  type: integer(9, 9),
  groupId,
  producerId: integer(0),
});
export const pendingRecord = map({
  /** The transaction's epoch. */
  epoch: integer(0, 32_767),
  offsets: array(
    tuple({
      topicId: uuid,
      partition: count,
      offset: integer(0),
      leaderEpoch: int32,
      metadata: nullable(text()),
      positionEpoch,
    }),
  ),
});

const timeout = integer(0, 0x7fffffff);
const clientText = text(32_767);
/** The record has to fit into a batch anyway. */
const clientBytes = bytes(0x7fffffff);

/** A member of a classic group. Bytes are the clients' own: the broker does not read them. */
export const classicMemberEntry = tuple({
  memberId: clientText,
  instanceId: nullable(clientText),
  sessionTimeoutMs: timeout,
  rebalanceTimeoutMs: timeout,
  /** The member's subscription, in the group's protocol. */
  metadata: clientBytes,
  /** The assignment from the group's leader. */
  assignment: clientBytes,
});

/** A group exists as long as this record does. */
export const groupRecordKey = tuple({ type: integer(3, 3), groupId });
const groupFields = {
  /**
   * "consumer": its members speak this protocol; "classic": they speak Kafka's JoinGroup; "share":
   * a queue.
   */
  type: text(64),
  /** For a classic group, its generation. */
  epoch: groupEpoch,
  /** The state of a classic group, written when its members have their partitions. */
  classic: optional(
    nullable(
      map({
        protocolType: clientText,
        /** The assignor that all members know. */
        protocol: clientText,
        leader: clientText,
        members: array(classicMemberEntry),
      }),
    ),
    null,
  ),
};
type QueueDefaults = Infer<typeof queueDefaults> | undefined;
export const groupRecord = map({
  ...groupFields,
  /** The settings of a share group. */
  share: sparse<QueueDefaults>(queueDefaults, undefined),
}) as Schema<
  Infer<ReturnType<typeof map<typeof groupFields>>> & { readonly share?: QueueDefaults }
>;

/** A regular expression in RE2's syntax, and the topics that the member names beside it. */
export const memberRegex = map({ source: clientText, named: array(clientText) });

/** A member, and what it asks for. */
export const memberRecordKey = tuple({ type: integer(5, 5), groupId, memberId });
export const memberRecord = map({
  settings: memberSettings,
  /**
   * A Kafka client's subscription by regular expression. `settings.topics` holds the topics that
   * match it and those in `named`, so a reader that ignores this field assigns the same partitions.
   */
  regex: sparse<Infer<typeof memberRegex> | undefined>(memberRegex, undefined),
}) as Schema<{
  readonly settings: Infer<typeof memberSettings>;
  readonly regex?: Infer<typeof memberRegex> | undefined;
}>;

/** A member's target assignment. */
export const targetRecordKey = tuple({ type: integer(7, 7), groupId, memberId });
export const targetRecord = map({ partitions: array(topicPartitions) });

/** A member's current assignment. */
export const currentRecordKey = tuple({ type: integer(8, 8), groupId, memberId });
export const currentRecord = map({
  memberEpoch: groupEpoch,
  partitions: array(ownedPartitions),
  /** The partitions that it must release and still owns. */
  releasing: optional(array(ownedPartitions), []),
});
