// The options and the results of the calls on mirrors. Types only.

import type { CallOptions } from "../calls/call.js";

/** The settings of a mirror's connection. */
export interface AlterMirrorOptions extends CallOptions {
  /** The login at the other cluster: a user name and a password, or a Millrace token. */
  readonly auth?:
    | {
        readonly username?: string | undefined;
        readonly password?: string | undefined;
        /** For Apache Kafka. Default `"SCRAM-SHA-256"`. */
        readonly mechanism?: "SCRAM-SHA-256" | "SCRAM-SHA-512" | "PLAIN" | undefined;
        readonly token?: string | undefined;
      }
    | undefined;
  /** The trusted authority or fingerprint, and a client certificate with its key, all as text. */
  readonly tls?:
    | {
        readonly ca?: string | undefined;
        readonly fingerprint?: string | undefined;
        readonly cert?: string | undefined;
        readonly key?: string | undefined;
      }
    | undefined;
  /** The bandwidth limit on each broker; 0 removes it. */
  readonly bytesPerSecond?: number | undefined;
}

/** The changes to a mirror. An omitted option stays as it is. */
export interface ChangeMirrorOptions extends AlterMirrorOptions {
  /** Copies the state and the settings of groups and queues. Default true. */
  readonly groups?: boolean | undefined;
  /**
   * Copies the schemas of a Millrace source; `"used"`: only those of the mirror's topics. Default
   * true, which gives a new mirror all subjects. In `alter`, true means `"used"`.
   */
  readonly schemas?: boolean | "used" | undefined;
  /** Copies the subjects of other topics too. False means `schemas: "used"`. */
  readonly allSchemas?: boolean | undefined;
}

/** The options of a call that waits for the brokers. Without `timeoutMs` the wait has no limit. */
export interface MirrorWaitOptions extends CallOptions {
  /** Receives the mirror's state several times a second while the call waits. */
  readonly onProgress?: ((mirror: MirrorDescription) => void) | undefined;
}

/** The options of a new mirror. It needs either `from` or `to`. */
export interface CreateMirrorOptions extends ChangeMirrorOptions, MirrorWaitOptions {
  /** The source: `wss://HOST`, `ws://HOST:PORT`, `kafka://HOST:PORT` or `kafka+tls://HOST:PORT`. */
  readonly from?: string | undefined;
  /** An Apache Kafka cluster that receives this cluster's topics. */
  readonly to?: string | undefined;
  /** A topic, or a pattern with `*` and `?`. Default: the mirror's name. */
  readonly topics?: string | undefined;
  /** Begins each partition this many offsets before its end. */
  readonly last?: number | undefined;
  /** Copies the present records, then makes the topics writable and deletes the mirror. */
  readonly once?: boolean | undefined;
  /**
   * With `once`, receives each difference from the source, such as delayed records that still wait
   * there. Default: the client's logger.
   */
  readonly onWarning?: ((message: string) => void) | undefined;
}

/** The options of a reversal. */
export interface ReverseMirrorOptions extends AlterMirrorOptions, MirrorWaitOptions {
  /** The cluster whose mirror was promoted. */
  readonly from: string;
  /**
   * Receives each topic of the pattern that stays as it is, such as one that the promoted cluster
   * lacks. Default: the client's logger.
   */
  readonly onWarning?: ((message: string) => void) | undefined;
}

/** A mirror, without its credentials. */
export interface MirrorDescription {
  readonly name: string;
  /** A topic or a pattern. */
  readonly pattern: string;
  /** The source, or the target of an outbound mirror. Empty for a blocked source. */
  readonly address: string;
  readonly isOutbound: boolean;
  /**
   * `draining`: a planned promotion waits for the source. `blocked`: this cluster is the source of
   * such a promotion, and its topics are read-only.
   */
  readonly state:
    | "running"
    | "paused"
    | "draining"
    | "promoting"
    | "promoted"
    | "blocked"
    | "reversing";
  /** 0: no limit. */
  readonly bytesPerSecond: number;
  /** A planned promotion has made the source's topics read-only. */
  readonly isSourceBlocked: boolean;
  /** The delayed records that a planned promotion has left at a source without cuts. */
  readonly delayedRecords: number;
  readonly topics: readonly {
    readonly name: string;
    /** The missing offsets; null: unknown, as while the mirror is paused or cut off. */
    readonly lagRecords: number | null;
    /** Set if `lagRecords` is from the last contact with the source, and so a lower bound. */
    readonly isStale?: boolean | undefined;
    /** The time since the topic was last known to be complete; null: unknown. */
    readonly lagMs: number | null;
    /** The topic that holds the `lostRecords` which a reversal or a consistent promotion cut off. */
    readonly lostTopic: string | null;
    readonly lostRecords: number;
  }[];
  /** The faults that have lasted for three seconds or more. */
  readonly problems: readonly {
    readonly cause:
      | "unreachable"
      | "stalled"
      | "login"
      | "trimmed"
      | "diverged"
      | "recreated"
      | "deleted"
      | "conflict"
      | "other";
    /** The first affected topic or partition, `"groups"`, `"schemas"`, `"cuts"`, `"promotion"`, or empty. */
    readonly subject: string;
    readonly message: string;
  }[];
  /** The subjects that follow. */
  readonly schemas?: "used" | "all" | "none" | undefined;
  /** The reason why the last promotion, or a single copy, gave up. */
  readonly failure?: string | undefined;
  /** The differences from the source that stop nothing, such as a pattern without topics. */
  readonly notes?: readonly string[] | undefined;
  /** The source's time to which a consistent promotion would return, or has; absent: it cannot. */
  readonly cutTimeMs?: number | undefined;
  /** The option `last`: the source's earlier records are not copied. */
  readonly last?: number | undefined;
}

/** The result of a promotion. */
export interface MirrorPromotion {
  readonly mirror: MirrorDescription;
  /** The records that the source is known to have had beyond the mirror; null: unknown. */
  readonly missingRecords: number | null;
  /** The source's writes of this last period may be missing; null: unknown. */
  readonly missingMs: number | null;
}
