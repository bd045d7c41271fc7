// The health of the work in a cluster: groups that have stalled, and dead letters that are open.
// `cluster health`, `top`, `groups list` and the dashboard all show these results.

import { AbortSource, onAbort } from "@millrace/client-core";
import { type GroupWork, type QueueActivity, reasonOf, STUCK_AFTER_MS } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import { type AdminContext, askAny } from "../calls/call.js";
import type { GroupStats } from "../cluster/stats.js";
import type { ClusterTraffic } from "../cluster-watch.js";
import { userGroups } from "./cluster-figures.js";
import { countDeadLetters, type DeadLetterCount } from "./dead-letter-counts.js";
import { type GroupHealth, type GroupSummary, healthOf, uncheckedGroup } from "./group-health.js";
import { collectWork, describeWork } from "./group-work.js";
import { endedHoldProblems, heldLogProblems, lostRecordProblems } from "./held-logs.js";
import { type PartitionLag, partitionLagOf } from "./partition-lag.js";
import {
  historyProblems,
  problemsOf,
  retentionProblems,
  type WorkProblem,
} from "./work-problems.js";

export interface WorkReading {
  readonly groups: readonly GroupHealth[];
  readonly deadLetters: readonly DeadLetterCount[];
  readonly problems: readonly WorkProblem[];
}

export interface DescribedWork
  extends Pick<GroupWork, "deleted" | "hasHiddenTopics" | "memberCount" | "missingTopics"> {
  readonly partitions: readonly PartitionLag[];
  /** How a queue's jobs have fared in each partition that a worker has used lately. */
  readonly activity: readonly QueueActivity[];
}

interface ReadOptions {
  readonly signal?: AbortSignalLike | undefined;
}

/** A whole reading ends after this time, and reports what it could not check. */
const READING_TIMEOUT_MS = 8_000;
const REQUEST_TIMEOUT_MS = 30_000;
const CHECK_TIMEOUT_MS = 5_000;

/** Reads the health of the work, once or repeatedly. */
export class WorkWatch {
  readonly #context: AdminContext;
  readonly #clock: ClientRuntime["clock"];
  /** The groups without members, as of the previous reading. */
  #memberless = new Map<string, { readonly progress: number; readonly advancedAtMs: number }>();

  constructor(client: AdminContext["client"]) {
    this.#context = { client, timeoutMs: REQUEST_TIMEOUT_MS };
    this.#clock = client.runtime.clock;
  }

  /** `traffic` must include groups and topics. A check that fails becomes a problem. */
  read(traffic: ClusterTraffic, { signal }: ReadOptions = {}): Promise<WorkReading> {
    return this.#within(READING_TIMEOUT_MS, signal, async (limit) => {
      const ranked = userGroups(traffic.groups).toSorted(byActivity);
      const [checked, deadLetters, hidden] = await Promise.all([
        this.groups(ranked, { signal: limit }),
        countDeadLetters(this.#context, traffic, limit),
        Promise.all([
          this.hidden("group", { signal: limit }),
          this.hidden("topic", { signal: limit }),
        ]),
      ]);
      const groups = checked.map((group, index) => {
        const idleMs = ranked[index]?.idleMs;
        return idleMs === undefined ? group : { ...group, idleMs };
      });
      return {
        groups,
        deadLetters,
        problems: [
          ...historyProblems(traffic.topics),
          ...retentionProblems(traffic),
          ...heldLogProblems(traffic),
          ...endedHoldProblems(traffic),
          ...lostRecordProblems(traffic, groups),
          ...problemsOf(groups, deadLetters),
          ...hidden.flat(),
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
      const { isAllowed, principal } = await this.#within(CHECK_TIMEOUT_MS, signal, (limit) =>
        askAny(this.#context, "checkAccess", question, { signal: limit }),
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

  /** Returns the health of these groups in their order. */
  async groups(
    groups: readonly GroupSummary[],
    { signal }: ReadOptions = {},
  ): Promise<GroupHealth[]> {
    const groupIds = groups.map(({ groupId }) => groupId);
    const { failure, found } = await this.#within(READING_TIMEOUT_MS, signal, async (limit) => {
      const { error = "its coordinator has changed", groups: found } = await collectWork(
        this.#context,
        groupIds,
        limit,
      );
      return { found, failure: limit.aborted ? "no response in time" : reasonOf(error) };
    });
    const [before, nowMs] = [this.#memberless, this.#clock.nowMs()];
    this.#memberless = new Map();
    return groups.map((group) => {
      const work = found.get(group.groupId);
      if (work === undefined) {
        return uncheckedGroup(group, failure);
      }
      const { groupId, memberCount, progress } = work;
      const { advancedAtMs: earlierMs = Number.NEGATIVE_INFINITY, progress: earlier = progress } =
        before.get(groupId) ?? {};
      const advancedAtMs = progress > earlier ? nowMs : earlierMs;
      if (memberCount === 0) {
        this.#memberless.set(groupId, { progress, advancedAtMs });
      }
      return healthOf(work, nowMs, nowMs - advancedAtMs < STUCK_AFTER_MS);
    });
  }

  /** Describes one group with all its partitions. @throws MillraceError `GROUP_ID_NOT_FOUND`, ... */
  async describe(groupId: string, { signal }: ReadOptions = {}): Promise<DescribedWork> {
    const work = await describeWork(this.#context, groupId, { signal });
    const { deleted, hasHiddenTopics, memberCount, missingTopics, partitions } = work;
    const activity = partitions.flatMap(({ queue }) => queue?.activity ?? []);
    return {
      deleted,
      hasHiddenTopics,
      memberCount,
      missingTopics,
      partitions: partitions.map(partitionLagOf),
      activity,
    };
  }

  /** Runs `work` with a signal that aborts with `outer`, or after the timeout. */
  async #within<Result>(
    timeoutMs: number,
    outer: AbortSignalLike | undefined,
    work: (signal: AbortSignalLike) => Promise<Result>,
  ): Promise<Result> {
    const limit = new AbortSource();
    const abort = (): void => limit.abort("the check has ended");
    const timer = this.#clock.setTimer(timeoutMs, abort);
    const stopListening = onAbort(outer, abort);
    if (outer?.aborted === true) {
      abort();
    }
    try {
      return await work(limit.signal);
    } finally {
      timer.cancel();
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
