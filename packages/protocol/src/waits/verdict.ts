// The reasons why pending work does not finish, and the verdict on them. A group's member and a queue's
// leader state the reasons. Health, the commands, the dashboard and the metrics all judge them here. Pure.

/** `stalled` fails `cluster health --strict`. A `notice` may be as intended. */
export type WaitLevel = "stalled" | "failing" | "notice";

export const STUCK_AFTER_MS = 60_000;
/** A backlog is normal, so waiting jobs get more time than a fault. */
const STARVING_AFTER_MS = 120_000;

type Rule = readonly [level: WaitLevel, afterMs: number] | "intended";

/** The closed list. A reason comes before those that it can cause. */
const rules = {
  /** The group or the queue has no member. */
  "no-worker": ["stalled", 0],
  /** The member cannot read the partition or write a dead letter, or the leader cannot read the job. */
  blocked: ["stalled", STUCK_AFTER_MS],
  /** A member tries a failed record or list again. */
  retrying: ["stalled", STUCK_AFTER_MS],
  /** A member's handler, or its loop's body, is at work on one record or list. */
  handling: ["stalled", STUCK_AFTER_MS],
  "consumer-paused": ["stalled", STUCK_AFTER_MS],
  /** The partition's owners keep ending before they commit. The coordinator states this. */
  restarting: ["stalled", STUCK_AFTER_MS],
  /** The member is still taking the partition over, or giving it up. */
  rebalancing: ["stalled", STUCK_AFTER_MS],
  /** The member's program asks for no records. */
  "not-reading": ["stalled", STUCK_AFTER_MS],
  /** The member has finished records, and has not committed them. */
  uncommitted: ["stalled", STUCK_AFTER_MS],
  /** A worker is idle, and still takes no job of the partition. */
  unserved: ["stalled", STUCK_AFTER_MS],
  /** The offset does not move, and its owner states no reason. */
  unexplained: ["stalled", STUCK_AFTER_MS],
  /** All jobs wait for a retry, and the queue has no worker to run it. */
  "no-worker-for-retry": ["failing", 0],
  /** Attempts at jobs fail, and none succeeds. */
  failing: ["failing", STUCK_AFTER_MS],
  "workers-paused": ["notice", STUCK_AFTER_MS],
  /** A job is running, and no other has succeeded lately. */
  running: ["notice", STUCK_AFTER_MS],
  /** The queue's stored pause. */
  paused: "intended",
  /** A rate limit, or a limit on running or unfinished jobs. */
  limited: "intended",
  /** A job could start, and no worker has asked for it. */
  "awaiting-worker": ["notice", STARVING_AFTER_MS],
  /** Jobs may wait for their retries, and the queue has no worker. */
  "no-worker-for-unreported": ["notice", 0],
  /** Jobs wait for the end of a backoff. */
  "backing-off": "intended",
  /** Jobs with steps wait out a delay whose cause no worker has told this leader. */
  unreported: "intended",
  /** Jobs were postponed, or wait for a notification, a time or their children. */
  postponed: "intended",
  /** A list of `runBatches` lingers. */
  gathering: "intended",
  /** The member is at work on its other partitions. */
  "awaiting-turn": "intended",
} as const satisfies Record<string, Rule>;

export type WaitReason = keyof typeof rules;

export interface Wait {
  readonly reason: WaitReason;
  readonly forMs: number;
}

/** `level` is null while the wait is intended, or still short. */
export type Verdict<Judged extends Wait = Wait> = Judged & { readonly level: WaitLevel | null };

const order: readonly string[] = Object.keys(rules);

/** Returns the waits whose reasons this release knows. A newer owner may state others. */
export const knownWaits = <Stated extends { readonly reason: string }>(
  waits: readonly Stated[],
): (Stated & Pick<Wait, "reason">)[] =>
  waits.filter((wait): wait is Stated & Pick<Wait, "reason"> => order.includes(wait.reason));

function levelOf({ forMs, reason }: Wait): WaitLevel | null {
  const rule: Rule = rules[reason];
  return rule !== "intended" && forMs >= rule[1] ? rule[0] : null;
}

/** Judges the waits of one group or queue. The first result is the verdict on the whole. */
export const verdictsOf = <Judged extends Wait>(waits: readonly Judged[]): Verdict<Judged>[] =>
  waits
    .map((wait) => ({ ...wait, level: levelOf(wait) }))
    .sort(
      (one, other) =>
        Number(one.level === null) - Number(other.level === null) ||
        order.indexOf(one.reason) - order.indexOf(other.reason) ||
        other.forMs - one.forMs,
    );
