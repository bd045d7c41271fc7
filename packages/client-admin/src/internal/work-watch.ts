// The health of the work in a cluster: groups that have stalled, and dead letters that are open.
// `cluster health`, `top`, `groups list` and the dashboard all show these results.

import { AbortSource, onAbort } from "@millrace/client-core";
import { reasonOf } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import { mapBounded } from "../calls/map-bounded.js";
import type { GroupStats } from "../cluster/stats.js";
import type { ClusterTraffic } from "../cluster-watch.js";
import type { GroupDescription } from "../groups/groups.js";
import { userGroups } from "./cluster-figures.js";
import { type DeadLetterCount, DeadLetterCounter } from "./dead-letter-counts.js";
import { checkGroup, type GroupHealth, type GroupSummary } from "./group-health.js";
import { Sightings } from "./guessed-waits.js";
import { endedHoldProblems, heldLogProblems } from "./held-logs.js";
import type { PartitionLag } from "./partition-lag.js";
import { type LagOptions, measure } from "./partition-waits.js";
import { recordTimesOf } from "./record-times.js";
import {
  historyProblems,
  leftOutProblems,
  problemsOf,
  retentionProblems,
  type WorkProblem,
} from "./work-problems.js";
import type { WorkSources } from "./work-sources.js";

export interface WorkReading {
  readonly groups: readonly GroupHealth[];
  readonly deadLetters: readonly DeadLetterCount[];
  readonly problems: readonly WorkProblem[];
}

export interface WorkWatchOptions extends Omit<WorkSources, "recordTimes"> {
  readonly clock: ClientRuntime["clock"];
}

interface ReadOptions {
  readonly signal?: AbortSignalLike | undefined;
}

/** A whole reading ends after this time, and reports what it could not check. */
const READING_TIMEOUT_MS = 8_000;
/** A reading checks this many groups, the most active first, and estimates the others. */
const CHECKED_GROUPS_MAX = 200;
const GROUP_TIMEOUT_MS = 5_000;
const AGE_TIMEOUT_MS = 3_000;

/** Reads the health of the work, once or repeatedly. */
export class WorkWatch {
  readonly #options: WorkWatchOptions & WorkSources;
  readonly #deadLetters: DeadLetterCounter;
  #sightings = new Map<string, Sightings>();

  constructor(options: WorkWatchOptions) {
    this.#options = { ...options, recordTimes: recordTimesOf(options, options.clock) };
    this.#deadLetters = new DeadLetterCounter(this.#options);
  }

  /** `traffic` must include groups and topics. A check that fails becomes a problem. */
  read(traffic: ClusterTraffic, { signal }: ReadOptions = {}): Promise<WorkReading> {
    return this.#within(READING_TIMEOUT_MS, signal, async (limit) => {
      const ranked = userGroups(traffic.groups).toSorted(byActivity);
      const [checked, deadLetters, hidden] = await Promise.all([
        this.groups(ranked.slice(0, CHECKED_GROUPS_MAX), { signal: limit }),
        this.#deadLetters.count(traffic, { nowMs: this.#options.clock.nowMs(), signal: limit }),
        Promise.all([
          this.hidden("group", { signal: limit }),
          this.hidden("topic", { signal: limit }),
        ]),
      ]);
      const groups = ranked.map((group, index) => ({
        ...(checked[index] ?? estimateOf(group)),
        ...(group.idleMs !== undefined && { idleMs: group.idleMs }),
      }));
      return {
        groups,
        deadLetters,
        problems: [
          ...historyProblems(traffic.topics),
          ...retentionProblems(traffic),
          ...heldLogProblems(traffic),
          ...endedHoldProblems(traffic),
          ...problemsOf(groups, deadLetters),
          ...hidden.flat(),
          ...leftOutProblems(groups),
        ],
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
    const before = this.#sightings;
    const all = new Map<string, Sightings>();
    this.#sightings = all;
    return mapBounded(groups, async (group) => {
      const { groupId, memberCount, state } = group;
      const sightings = before.get(groupId) ?? new Sightings();
      all.set(groupId, sightings);
      return await this.#measuring(GROUP_TIMEOUT_MS, signal, (options) =>
        checkGroup(this.#options, group, sightings, options).catch((error: unknown) => {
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

  /** Returns one group's lag and waits in each partition. @throws MillraceError as `Admin.groupLag` */
  async partitions(
    { groupId, members }: Pick<GroupDescription, "groupId" | "members">,
    { signal }: ReadOptions = {},
  ): Promise<readonly PartitionLag[]> {
    const group = { groupId, memberCount: members.length };
    const { rows } = await this.#measuring(undefined, signal, (options) =>
      measure(this.#options, group, new Sightings(), options),
    );
    return rows;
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

/** Groups with members come first, and then those that have committed last. Abandoned ones lag most. */
function byActivity(one: GroupStats, other: GroupStats): number {
  const idleMsOf = ({ idleMs, memberCount }: GroupStats): number =>
    memberCount > 0 ? -1 : (idleMs ?? Number.MAX_VALUE);
  return idleMsOf(one) - idleMsOf(other) || other.lag - one.lag;
}

function estimateOf(group: GroupStats): GroupHealth {
  const stall = group.memberCount === 0 && group.lag > 0 ? "no-members" : null;
  return { ...group, isEstimate: true, lagMs: null, stall, failure: null };
}
