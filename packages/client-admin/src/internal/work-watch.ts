// The health of the work in a cluster: groups that have stalled, and dead letters that are open.
// `cluster health`, `top`, `groups list` and the dashboard all show these results.

import { AbortSource, onAbort } from "@millrace/client-core";
import { reasonOf } from "@millrace/protocol";
import { pasteable } from "@millrace/protocol/internal";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import type { GroupStats } from "../cluster/stats.js";
import type { ClusterTraffic } from "../cluster-watch.js";
import { cachingProbe } from "./caching-probe.js";
import { userGroups } from "./cluster-figures.js";
import { type DeadLetterCount, DeadLetterCounter } from "./dead-letter-counts.js";
import type { OffsetExpiry } from "./expiry-warnings.js";
import {
  GroupCheck,
  type GroupHealth,
  type GroupSummary,
  type LagOptions,
  missingTopicsText,
  type PartitionLag,
  partitionLags,
} from "./group-health.js";
import { mapBounded, type WorkSources } from "./work-sources.js";

export interface WorkProblem {
  readonly kind:
    | "stalled-group"
    | "expiring-jobs"
    | "expiring-offsets"
    | "expiring-tombstones"
    | "dead-letters"
    | "node"
    | "schedule-zone"
    | "unchecked";
  /** The group, the topic or the schedule; null when the problem concerns several. */
  readonly name: string | null;
  readonly message: string;
}

export interface WorkReading {
  readonly groups: readonly GroupHealth[];
  readonly deadLetters: readonly DeadLetterCount[];
  readonly problems: readonly WorkProblem[];
}

export interface WorkWatchOptions extends WorkSources {
  readonly clock: ClientRuntime["clock"];
}

interface ReadOptions {
  readonly signal?: AbortSignalLike | undefined;
}

/** A whole reading ends after this time, and reports what it could not check. */
const READING_TIMEOUT_MS = 8_000;
/** A reading checks the groups with the most lag, and estimates the others. */
const CHECKED_GROUPS_MAX = 200;
const GROUP_TIMEOUT_MS = 5_000;
const AGE_TIMEOUT_MS = 3_000;

const counted = (count: number, noun: string): string =>
  `${count.toLocaleString("en-US")} ${noun}${count === 1 ? "" : "s"}`;

/** Reads the health of the work, once or repeatedly. */
export class WorkWatch {
  readonly #options: WorkWatchOptions;
  readonly #deadLetters: DeadLetterCounter;
  #checks = new Map<string, GroupCheck>();

  constructor(options: WorkWatchOptions) {
    this.#options = { ...options, probe: cachingProbe(options.probe, options.clock) };
    this.#deadLetters = new DeadLetterCounter(this.#options);
  }

  /** `traffic` must include groups and topics. A check that fails becomes a problem. */
  read(traffic: ClusterTraffic, { signal }: ReadOptions = {}): Promise<WorkReading> {
    return this.#within(READING_TIMEOUT_MS, signal, async (limit) => {
      const byLag = userGroups(traffic.groups).toSorted((one, other) => other.lag - one.lag);
      const [checked, deadLetters, hidden] = await Promise.all([
        this.groups(byLag.slice(0, CHECKED_GROUPS_MAX), { signal: limit }),
        this.#deadLetters.count(traffic, { nowMs: this.#options.clock.nowMs(), signal: limit }),
        Promise.all([
          this.hidden("group", { signal: limit }),
          this.hidden("topic", { signal: limit }),
        ]),
      ]);
      const groups = [...checked, ...byLag.slice(CHECKED_GROUPS_MAX).map(estimateOf)];
      return {
        groups,
        deadLetters,
        problems: [...problemsOf(groups, deadLetters), ...hidden.flat()],
      };
    });
  }

  /** Returns a problem if ACLs may hide groups or topics: brokers omit them without an error. */
  async hidden(type: "group" | "topic", { signal }: ReadOptions = {}): Promise<WorkProblem[]> {
    let message = `Only the ${type}s that this user may describe are covered.`;
    try {
      // Only a rule for every name matches the name `*`.
      const question = {
        principal: null,
        operation: "describe",
        resourceType: type,
        name: "*",
      } as const;
      const { isAllowed, principal } = await this.#within(GROUP_TIMEOUT_MS, signal, (limit) =>
        this.#options.admin.acls.check(question, { signal: limit }),
      );
      if (isAllowed) {
        return [];
      }
      message += ` To cover all, grant ${principal} the permission "describe" on ${type}:*.`;
    } catch (error) {
      message += ` The user's permissions could not be checked: ${reasonOf(error)}`;
    }
    return [{ kind: "unchecked", name: null, message }];
  }

  /** Returns the health of these groups in their order, and forgets the history of all others. */
  groups(groups: readonly GroupSummary[], { signal }: ReadOptions = {}): Promise<GroupHealth[]> {
    const before = this.#checks;
    const checks = new Map<string, GroupCheck>();
    this.#checks = checks;
    return mapBounded(groups, async (group) => {
      const { groupId, memberCount, state } = group;
      const check = before.get(groupId) ?? new GroupCheck(this.#options);
      checks.set(groupId, check);
      return await this.#measuring(GROUP_TIMEOUT_MS, signal, (options) =>
        check.check(group, options).catch((error: unknown) => {
          const failure = options.signal.aborted ? "no response in time" : reasonOf(error);
          return {
            groupId,
            state,
            memberCount,
            topics: [],
            lag: null,
            isEstimate: false,
            lagMs: null,
            stall: null,
            failure,
          };
        }),
      );
    });
  }

  /** Returns one group's lag in each partition. @throws MillraceError as `Admin.groupLag` */
  partitions(groupId: string, { signal }: ReadOptions = {}): Promise<readonly PartitionLag[]> {
    return this.#measuring(undefined, signal, (options) =>
      partitionLags(this.#options, groupId, options),
    );
  }

  #measuring<Result>(
    timeoutMs: number | undefined,
    outer: AbortSignalLike | undefined,
    work: (options: LagOptions) => Promise<Result>,
  ): Promise<Result> {
    return this.#within(timeoutMs, outer, (signal) =>
      work({
        nowMs: this.#options.clock.nowMs(),
        signal,
        withAgeLimit: (read) => this.#within(AGE_TIMEOUT_MS, signal, read),
      }),
    );
  }

  /** Runs `work` with a signal that aborts with `outer`, or after the timeout. */
  async #within<Result>(
    timeoutMs: number | undefined,
    outer: AbortSignalLike | undefined,
    work: (signal: AbortSignalLike) => Promise<Result>,
  ): Promise<Result> {
    const limit = new AbortSource();
    const abort = (): void => limit.abort("the check has ended");
    const timer =
      timeoutMs === undefined ? undefined : this.#options.clock.setTimer(timeoutMs, abort);
    const stopListening = onAbort(outer, abort);
    if (outer?.aborted === true) {
      abort();
    }
    try {
      return await work(limit.signal);
    } finally {
      timer?.cancel();
      stopListening();
    }
  }
}

function estimateOf(group: GroupStats): GroupHealth {
  const stall = group.memberCount === 0 && group.lag > 0 ? "no-members" : null;
  return { ...group, isEstimate: true, lagMs: null, stall, failure: null };
}

function ageText(ms: number): string {
  const minutes = Math.floor(ms / 60_000);
  if (minutes < 120) {
    return minutes < 1 ? `${Math.floor(ms / 1000)} s` : `${minutes} min`;
  }
  return minutes < 2_880 ? `${Math.floor(minutes / 60)} h` : `${Math.floor(minutes / 1_440)} d`;
}

function stallMessage(group: GroupHealth): string {
  const { groupId, isQueue, lag, lagMs, missingTopics = [], stall } = group;
  if (stall === "missing-topic") {
    return missingTopicsText(groupId, missingTopics);
  }
  const behind = `${counted(lag ?? 0, "record")}${lagMs === null ? "" : ` (${ageText(lagMs)})`}`;
  if (stall === "no-members" && isQueue) {
    return `Queue ${groupId} has no workers and is ${behind} behind. Start its workers. Deleting only its group would make a later worker run the finished jobs again; if the queue is no longer needed: ${pasteable`millrace queues delete ${groupId}`}`;
  }
  return stall === "no-members"
    ? `Group ${groupId} has no members and is ${behind} behind. Start its consumers, or delete the group if it is no longer needed.`
    : `Group ${groupId} has stopped committing and is ${behind} behind. Check its consumers.`;
}

function expiryMessage(groupId: string, { inMs, isByAge }: OffsetExpiry): string {
  const when = isByAge
    ? `in ${ageText(inMs)}, by offsets.retention.minutes`
    : `when retention has deleted the records that they point to and the broker runs short of memory for groups${inMs > 0 ? `, in ${ageText(inMs)} at the earliest` : ""}`;
  return `The offsets of the idle group ${groupId} expire ${when}. It then starts like a new group, and may skip records. Run its consumers before that, or delete the group.`;
}

function lettersMessage(count: DeadLetterCount, open: number): string {
  const { deleted, isExpiring, isUpperBound, topic } = count;
  const letters = `${isUpperBound ? "up to " : ""}${counted(open, "open dead letter")}`;
  const advice = isExpiring
    ? "The oldest is past half the topic's retention.ms, which will delete it. Replay or drop them, or raise that setting."
    : "Replay or drop them.";
  const lost = deleted
    ? ` Retention or a trim has deleted up to ${counted(deleted, "open letter")}.`
    : "";
  return `Topic ${topic} has ${letters}. ${advice}${lost}`;
}

function problemsOf(
  groups: readonly GroupHealth[],
  deadLetters: readonly DeadLetterCount[],
): readonly WorkProblem[] {
  const problems: WorkProblem[] = groups
    .filter(({ stall }) => stall !== null)
    .map((group) => ({ kind: "stalled-group", name: group.groupId, message: stallMessage(group) }));
  for (const { groupId, lag } of groups.filter(({ isUncertain }) => isUncertain)) {
    const message = `Group ${groupId} may have stalled: it is ${counted(lag ?? 0, "record")} behind without a recent commit. The age of these records is unknown; reading it requires the permission "read" on their topic.`;
    problems.push({ kind: "unchecked", name: groupId, message });
  }
  for (const { expiringTopics = [], groupId } of groups) {
    for (const topic of expiringTopics) {
      const message = `Queue ${groupId} has jobs older than half the retention.ms of ${topic}, which will delete them. Finish the jobs, or raise that setting.`;
      problems.push({ kind: "expiring-jobs", name: groupId, message });
    }
  }
  for (const { expiringTombstones = [], groupId } of groups) {
    for (const topic of expiringTombstones) {
      const message = `Group ${groupId} is behind by more than half the delete.retention.ms of ${topic}. After that time, compaction removes tombstones, and the group misses deleted keys. Let it catch up, or raise that setting.`;
      problems.push({ kind: "expiring-tombstones", name: groupId, message });
    }
  }
  for (const { groupId, offsetExpiry } of groups) {
    if (offsetExpiry !== undefined) {
      const message = expiryMessage(groupId, offsetExpiry);
      problems.push({ kind: "expiring-offsets", name: groupId, message });
    }
  }
  for (const count of deadLetters) {
    const { failure, open, topic } = count;
    if (open === null) {
      const message = `The dead letters in ${topic} could not be counted: ${failure}`;
      problems.push({ kind: "unchecked", name: null, message });
    } else if (open > 0) {
      problems.push({ kind: "dead-letters", name: topic, message: lettersMessage(count, open) });
    }
  }
  const [first, ...others] = groups.filter(({ failure }) => failure !== null);
  if (first !== undefined) {
    const rest = others.length === 0 ? "" : ` and ${counted(others.length, "other group")}`;
    const message = `The lag of ${first.groupId}${rest} could not be read: ${first.failure}`;
    problems.push({ kind: "unchecked", name: null, message });
  }
  return problems;
}
