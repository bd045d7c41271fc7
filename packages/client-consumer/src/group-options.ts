// The consumer's group options, with their defaults and validation.

import {
  type ConfigOf,
  type Duration,
  duration,
  integerFrom,
  type OptionTable,
  oneOf,
  optional,
  refusal,
  rule,
  trueOrFalse,
  withDefault,
} from "@millrace/client-core";
import type { TopicPartition } from "@millrace/protocol";

/** The longest time that a coordinator waits for a member to give up a partition. */
export const REBALANCE_TIMEOUT_MAX_MS = 1_800_000;

/**
 * Called with partitions; what it returns is awaited. An error that it throws is logged and
 * otherwise ignored.
 */
export type AssignmentListener = (partitions: readonly TopicPartition[]) => unknown;

/** For a consumer that shares its topics with others. */
export interface GroupOptions {
  /**
   * The name of the consumer group. Its members share the partitions of their topics: each
   * partition has one of them. The group remembers how far it has come, so that a restart goes on
   * there. `from` is for its very first start.
   */
  readonly group?: string | undefined;
  /**
   * A unique id for static membership (Kafka's `group.instance.id`). The member keeps its
   * partitions across a restart within the session timeout.
   */
  readonly instanceId?: string | undefined;
  /**
   * The assignment strategy. `"uniform"` balances with few moves, `"range"` co-locates equal
   * partition numbers of several topics, and `"roundrobin"` takes turns. `"copartitioned"`
   * co-locates with few moves, and needs the same topics in all members. Default: the choice of
   * most members, or else `"uniform"`.
   */
  readonly assignor?: "uniform" | "sticky" | "range" | "roundrobin" | "copartitioned" | undefined;
  /**
   * The broker takes the partitions of a member that is silent for this long, in milliseconds. How
   * long a record's handler takes does not matter. Default: the broker's
   * `group.consumer.session.timeout.ms`, 30,000.
   */
  readonly sessionTimeoutMs?: Duration | undefined;
  /**
   * How long, in milliseconds, this member may finish records of a partition that goes to another
   * one. Then the partition is taken away. Default 300,000, at most 1,800,000.
   */
  readonly rebalanceTimeoutMs?: Duration | undefined;
  /**
   * How long a handler may go on before its signal aborts, when its partition goes to another member.
   * Set it above the time of a handler that must not run twice. Default 3,000.
   */
  readonly rebalanceGraceMs?: Duration | undefined;
  /**
   * Whether processed positions are committed in the background, when a partition goes to another
   * member, and at `close()`. Default true. Otherwise call `commit()`.
   */
  readonly autoCommit?: boolean | undefined;
  /** How often to commit in the background, in milliseconds, if there is news. Default 1,000. */
  readonly commitIntervalMs?: Duration | undefined;
  /** Called with newly assigned partitions. The listener may `seek()`. */
  readonly onAssigned?: AssignmentListener | undefined;
  /**
   * Called before partitions move to another member, and at `close()`. The listener may `commit()`.
   */
  readonly onRevoked?: AssignmentListener | undefined;
  /**
   * Called with partitions that another member may already own. Their offsets cannot be committed.
   */
  readonly onLost?: AssignmentListener | undefined;
}

const TIME_MAX = 0x7fffffff;

const name = rule<string>(
  "a name of 1 to 249 characters",
  (value) => typeof value === "string" && value.length > 0 && value.length <= 249,
);

const listener = rule<AssignmentListener>("a function", (value) => typeof value === "function");

export const groupOptions = {
  group: optional(name),
  instanceId: optional(name),
  assignor: optional(oneOf("uniform", "sticky", "range", "roundrobin", "copartitioned")),
  sessionTimeoutMs: withDefault(duration(integerFrom(0, TIME_MAX)), 0),
  rebalanceTimeoutMs: withDefault(duration(integerFrom(1, REBALANCE_TIMEOUT_MAX_MS)), 300_000),
  rebalanceGraceMs: optional(duration(integerFrom(0, REBALANCE_TIMEOUT_MAX_MS))),
  autoCommit: withDefault(trueOrFalse, true),
  commitIntervalMs: withDefault(duration(integerFrom(10, TIME_MAX)), 1_000),
  onAssigned: optional(listener),
  onRevoked: optional(listener),
  onLost: optional(listener),
} satisfies OptionTable<GroupOptions>;

type Given = ConfigOf<typeof groupOptions>;

/** The group's part of a consumer's configuration. */
export interface GroupConfig extends Omit<Given, "group" | "instanceId" | "assignor"> {
  readonly id: string;
  /** null: none. */
  readonly instanceId: string | null;
  readonly assignor: string | null;
  /** A glob; topics that match are read as soon as they exist. null: none. */
  readonly pattern: string | null;
}

export const isPattern = (topic: string): boolean => /[*?]/.test(topic);

/** Whether the topic matches the group's pattern, by the coordinator's rule. */
export function matchesPattern(group: GroupConfig | undefined, topic: string): boolean {
  const [first, ...others] = group?.pattern?.split("*") ?? [];
  const isAt = (part: string, at: number): boolean =>
    at + part.length <= topic.length &&
    part.split("").every((letter, index) => letter === "?" || letter === topic[at + index]);
  if (first === undefined || !isAt(first, 0)) {
    return false;
  }
  const last = others.pop();
  let at = first.length;
  for (const part of others) {
    while (at <= topic.length && !isAt(part, at)) {
      at++;
    }
    at += part.length;
  }
  return last === undefined
    ? at === topic.length
    : at <= topic.length - last.length && isAt(last, topic.length - last.length);
}

/**
 * Undefined without a group.
 * @throws MillraceError `INVALID_CONFIG_VALUE` for an option that needs a group, and for more than
 *   one pattern
 */
export function readGroupConfig(
  given: Given,
  named: ReadonlySet<string>,
  topics: readonly string[],
): GroupConfig | undefined {
  const { group: id, instanceId = null, assignor = null, ...rest } = given;
  const patterns = topics.filter(isPattern);
  if (id === undefined) {
    const without = Object.keys(groupOptions).find((option) => named.has(option));
    if (without !== undefined) {
      throw refusal(`${without}: only a member of a group has this; add group: "..."`);
    }
    if (patterns.length > 0) {
      throw refusal(`topics: only a member of a group follows a pattern; add group: "..."`);
    }
    return undefined;
  }
  if (patterns.length > 1) {
    throw refusal(`topics: expected one pattern at most, got ${patterns.join(" and ")}`);
  }
  if ((rest.rebalanceGraceMs ?? 0) > rest.rebalanceTimeoutMs) {
    throw refusal(
      `rebalanceGraceMs: the group takes a partition away after rebalanceTimeoutMs, which is ${rest.rebalanceTimeoutMs} ms; raise that too`,
    );
  }
  return { ...rest, id, instanceId, assignor, pattern: patterns[0] ?? null };
}

export const KEYS_IN_GROUP =
  "keys: a group would commit past the records of other keys; leave out group, or filter in the handler";
