// Mirrors: their administration, and the requests that a mirror sends to its source.

import {
  array,
  boolean,
  type Infer,
  integer,
  map,
  nullable,
  oneOf,
  optional,
  sparse,
  text,
  tuple,
  withOptional,
} from "../../schema.js";
import { textMap } from "../../text-map.js";
import { type TopicRole, topicRole } from "../cluster/topic-roles.js";
import { count, int32, safeInteger, topicId, topicName } from "../fields.js";
import { groupId } from "../groups/groups.js";
import { topicHistory } from "../records/history.js";
import { scheduleEnd } from "./mirror-cuts.js";

const name = text(249);
const clusterId = text(249);
const pem = optional(nullable(text()), null);
const offsets = array(safeInteger);

const schemaScope = oneOf("used", "all", "none");

/** The login and the TLS settings for the other cluster. No response contains them. */
export const mirrorCredentials = map({
  username: optional(nullable(text(1000)), null),
  password: optional(nullable(text(1000)), null),
  /** For Kafka: "SCRAM-SHA-256" (the default), "SCRAM-SHA-512" or "PLAIN". */
  mechanism: optional(nullable(text(64)), null),
  /** For Millrace, instead of a password. */
  token: optional(nullable(text()), null),
  /** The trusted certificate authorities, in PEM. */
  ca: pem,
  /** The SHA-256 fingerprint of the trusted certificate. */
  fingerprint: optional(nullable(text(249)), null),
  /** The client certificate, in PEM. */
  cert: pem,
  /** The client certificate's key, in PEM. */
  key: pem,
});

const mirrorChange = map({
  name,
  action: oneOf(
    "create",
    "alter",
    "pause",
    "resume",
    "promote",
    "promoteNow",
    "promoteConsistent",
    "reverse",
    "delete",
  ),
  /** For "create" and "reverse": the other cluster's brokers, separated by commas. */
  address: optional(nullable(text(2048)), null),
  /** For "create": a topic or a pattern; null: the mirror's name. */
  topics: optional(nullable(name), null),
  /** For "create": the other cluster is Apache Kafka, and receives the records. */
  isOutbound: optional(boolean, false),
  /** For "create", "alter" and "reverse"; null: none, or unchanged. */
  credentials: optional(nullable(mirrorCredentials), null),
  /** The bandwidth limit on each broker; 0: none; null: none, or unchanged. */
  bytesPerSecond: optional(nullable(integer(0)), null),
  /** For "create": each partition begins this many offsets before its end. */
  last: optional(nullable(integer(0)), null),
  /** For "create": the mirror ends when it has the records that exist now. */
  isOnce: optional(boolean, false),
  copiesGroups: optional(boolean, true),
  copiesSchemas: optional(boolean, true),
  /** For "create" and "alter": the subjects to copy; absent: as `copiesSchemas`, or unchanged. */
  schemas: sparse<Infer<typeof schemaScope> | undefined>(schemaScope, undefined),
  /** For "alter": whether groups follow; absent: unchanged. */
  groups: sparse<boolean | undefined>(boolean, undefined),
});

export const alterMirrorRequest = /* @__PURE__ */ withOptional<"schemas" | "groups">()(
  mirrorChange,
);

export const alterMirrorResponse = /* @__PURE__ */ withOptional<"warnings">()(
  map({
    /** The differences of a new single copy from its source, or the topics that a reversal leaves. */
    warnings: sparse<readonly string[] | undefined>(array(text()), undefined),
  }),
);

const problem = map({
  /**
   * "unreachable", "stalled", "login", "trimmed", "diverged", "recreated", "deleted", "conflict",
   * "other".
   */
  cause: text(64),
  /** A topic, a partition, "groups" or "schemas"; "" for the whole mirror. */
  subject: text(),
  message: text(),
});

export const describeMirrorsRequest = map({});

export const describeMirrorsResponse = map({
  mirrors: array(
    map({
      name,
      /** A topic or a pattern. */
      pattern: name,
      address: text(2048),
      isOutbound: boolean,
      /** "running", "paused", "draining", "promoting", "promoted", "blocked" or "reversing". */
      state: text(64),
      /** 0: no limit. */
      bytesPerSecond: integer(0),
      /** A planned promotion has made the source's topics read-only. */
      isSourceBlocked: boolean,
      /** The delayed records that a planned promotion has left at the source. */
      delayedRecords: optional(integer(0), 0),
      topics: array(
        withOptional<"isStale">()(
          map({
            name: topicName,
            /** The offsets that are missing; null: unknown. */
            lagRecords: nullable(integer(0)),
            /** `lagRecords` is a lower bound, because the source has not responded lately. */
            isStale: sparse<boolean | undefined>(boolean, undefined),
            /** The time since the topic was last known to be complete; null: unknown. */
            lagMs: nullable(integer(0)),
            /** The topic with the records that a reversal cut off. */
            lostTopic: nullable(topicName),
            lostRecords: integer(0),
          }),
        ),
      ),
      problems: array(problem),
      /** The subjects that follow: "used", "all" or "none". */
      schemas: sparse<string | undefined>(text(64), undefined),
      /** The reason why the last promotion, or a single copy, gave up. */
      failure: sparse<string | undefined>(text(), undefined),
      /** The differences from the source that stop nothing. */
      notes: sparse<readonly string[] | undefined>(array(text()), undefined),
      /** The source's time at the cut that "promoteConsistent" would return to, or has. */
      cutTimeMs: sparse<number | undefined>(safeInteger, undefined),
      /** The copy began this many offsets before each partition's end; absent: at its start. */
      last: sparse<number | undefined>(integer(0), undefined),
    }),
  ),
});

/** A transaction that was open at a promotion, and that the promotion aborted. */
export const abortedAtPromotion = map({
  partition: count,
  producerId: integer(0),
  firstOffset: integer(0),
});

export const checkPromotionRequest = map({ name });

export const checkPromotionResponse = map({
  /** A sentence for each topic that the mirror's queues need, and that its promotion would not make writable here. */
  missing: array(text()),
});

const sourceQuestion = map({
  pattern: name,
  /** The response has `groupConfigs`. */
  withGroups: sparse<boolean | undefined>(boolean, undefined),
  /** The other topics of a matching queue count as matching too. */
  withQueueTopics: sparse<boolean | undefined>(boolean, undefined),
  /** Only a broker of 0.11.0 reads it, and needs true to include the settings for keys. */
  withKeySettings: sparse<boolean | undefined>(boolean, undefined),
});

export const describeMirrorSourceRequest = /* @__PURE__ */ withOptional<
  "withGroups" | "withKeySettings" | "withQueueTopics"
>()(sourceQuestion);

const groupConfig = map({ groupId, config: textMap });
const queueObject = map({
  groupId,
  subscriptions: array(topicName),
  createdTopics: array(topicName),
  expiresUnfinished: optional(boolean, false),
  keepsExpired: sparse<boolean | undefined>(boolean, undefined),
});

const expiredGroup = map({ groupId, atMs: integer(0) });

const endedHold = map({
  partition: count,
  /** A group before this offset has missed records or tombstones. */
  offset: integer(0),
  atMs: integer(0),
  cause: oneOf("age", "disk", "tombstones"),
});

export const describeMirrorSourceResponse = /* @__PURE__ */ withOptional<
  "expiredGroups" | "keptRetention" | "queues"
>()(
  map({
    /** With `withGroups`: the queues that the caller may describe. */
    queues: sparse<readonly Infer<typeof queueObject>[] | undefined>(array(queueObject), undefined),
    clusterId,
    /** The end of the schema registry's log; -1 unless this broker leads it. */
    schemasEndOffset: safeInteger,
    /** The settings of the groups that have some, and that the caller may describe. */
    groupConfigs: sparse<readonly Infer<typeof groupConfig>[] | undefined>(
      array(groupConfig),
      undefined,
    ),
    /** With `withGroups`: the groups whose offsets have expired for lack of memory, and that the caller may describe. */
    expiredGroups: sparse<readonly Infer<typeof expiredGroup>[] | undefined>(
      array(expiredGroup),
      undefined,
    ),
    /**
     * By name, the `retention.ms` of the topics whose unfinished jobs a queue keeps. Their `config`
     * has -1 instead, so that a mirror without that queue's setting deletes no such job.
     */
    keptRetention: sparse<Readonly<Record<string, string>> | undefined>(textMap, undefined),
    /** The matching topics that the caller may read. */
    topics: array(
      map({
        name: topicName,
        topicId,
        partitionCount: count,
        /** The settings that a mirror copies. */
        config: textMap,
        /** The topic has no `retention.ms` of its own. */
        inheritsRetention: sparse<boolean | undefined>(boolean, undefined),
        /** A queue's definition has set the topic's `retention.ms`, which therefore ends no hold. */
        hasDefinedRetention: sparse<boolean | undefined>(boolean, undefined),
        /** For a queue's topic: its other topics, also those that the caller may not read. */
        queueTopics: sparse<readonly string[] | undefined>(array(topicName), undefined),
        role: sparse<TopicRole | undefined>(topicRole, undefined),
        /** The partitions in which retention has stopped waiting for groups. */
        endedHolds: sparse<readonly Infer<typeof endedHold>[] | undefined>(
          array(endedHold),
          undefined,
        ),
        /** The clusters that the topic came through, oldest first. */
        lineage: array(clusterId),
        /** The topic is a mirror of the last cluster in `lineage`. */
        isMirror: boolean,
        /** The number of promotions in the topic's history. */
        generation: count,
        /** null: the broker keeps no histories. */
        history: optional(nullable(topicHistory), null),
        /** The cluster whose promotion has made the topic read-only. */
        blockedBy: nullable(clusterId),
        /** The topic's delayed records that wait on this broker. */
        delayedRecords: optional(integer(0), 0),
        /** Present for a promoted topic. `cuts`: each partition's end at the promotion. */
        promotion: nullable(
          map({
            mirror: name,
            pattern: name,
            sourceTopicId: topicId,
            cuts: offsets,
            aborted: array(abortedAtPromotion),
            /** By partition of the delay log: the delayed records that the mirror has taken over. */
            handOver: sparse<readonly Infer<typeof scheduleEnd>[]>(array(scheduleEnd), []),
            /** The subjects that the promoted mirror copied. */
            schemas: sparse<Infer<typeof schemaScope> | undefined>(schemaScope, undefined),
          }),
        ),
        /** The partitions that this broker leads. */
        partitions: array(
          tuple({
            partition: count,
            leaderEpoch: int32,
            startOffset: safeInteger,
            /** The high watermark. */
            endOffset: safeInteger,
            /** All appends are replicated, and no transaction is open. */
            isSettled: boolean,
          }),
        ),
      }),
    ),
  }),
);

export const blockMirrorSourceRequest = map({
  /** The mirror's name. */
  name,
  pattern: name,
  /** The mirror's cluster. */
  clusterId,
  /** Grows with each change of the mirror, so that a delayed request is ignored. */
  revision: integer(0),
  /** The topics to make read-only; none: the block ends. */
  topicIds: array(topicId),
  /** By partition of the delay log: the delayed records that the promoted mirror delivers. */
  handOver: sparse<readonly Infer<typeof scheduleEnd>[]>(array(scheduleEnd), []),
});

export const blockMirrorSourceResponse = map({});

export const mirrorProgressRequest = map({});

export const mirrorProgressResponse = map({
  mirrors: array(
    map({
      name,
      /** The revision of the mirror that this broker has seen. */
      revision: integer(0),
      problems: array(problem),
      /** The mirror's partitions that this broker leads. */
      partitions: array(
        /* @__PURE__ */ withOptional<"isStale">()(
          tuple({
            topicId,
            partition: int32,
            /** The high watermark. */
            endOffset: safeInteger,
            /** All in-sync replicas have exactly the leader's log. */
            isSettled: boolean,
            openTransactions: array(tuple({ producerId: integer(0), firstOffset: integer(0) })),
            lagRecords: nullable(integer(0)),
            lagMs: nullable(integer(0)),
            /** The source's last leader epoch in which this log was found to be the beginning of the source's; -1 for none. */
            comparedEpoch: int32,
            /** `lagRecords` is a lower bound, because the source has not responded lately. */
            isStale: sparse<boolean | undefined>(boolean, undefined),
          }),
        ),
      ),
    }),
  ),
});
