// Looks for expired offsets every ten minutes, and logs each group that loses some.

import type { Coordinator } from "@millrace/coordinator";
import type { TopicId } from "@millrace/protocol";
import type { Clock, Logger, Timer } from "@millrace/runtime";
import { deletionTime } from "@millrace/runtime";
import type { AnswerOf, GroupAnswer, GroupCommand, LogStarts } from "../command.js";
import type { GroupState } from "../state/group-state.js";
import { idlePartitions } from "./expiry.js";

const INTERVAL_MS = 600_000;

/**
 * Returns the first offsets of these partitions, as far as their leaders answer. Undefined means
 * that offsets expire by their age alone.
 */
export type FindLogStarts = (
  partitions: ReadonlyMap<TopicId, ReadonlySet<number>>,
) => Promise<LogStarts | undefined>;

interface ExpiryRunnerOptions {
  readonly groups: Coordinator<GroupState, GroupCommand, GroupAnswer>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly findLogStarts: FindLogStarts | undefined;
  readonly onExpired: ((groupIds: readonly string[]) => Promise<unknown>) | undefined;
}

const causes = {
  age: "it has had no members for offsets.retention.minutes",
  retention:
    "it has had no members for offsets.retention.minutes, its topics have deleted the records at its offsets, and groups fill much of the coordinator's memory",
  memory:
    "it has had no members for offsets.retention.minutes, and groups fill too much of the coordinator's memory",
} as const;

export class ExpiryRunner {
  readonly #options: ExpiryRunnerOptions;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: ExpiryRunnerOptions) {
    this.#options = options;
  }

  /** Checks now, and then at each interval. */
  start(): void {
    if (!this.#isStopped) {
      this.#timer = this.#options.clock.setTimer(INTERVAL_MS, () => this.start());
      // A failed check deletes nothing, and the shard reports why it cannot write.
      this.#check().catch(() => undefined);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #check(): Promise<void> {
    const { clock, findLogStarts, groups, logger, onExpired } = this.#options;
    const logStarts =
      findLogStarts && (await findLogStarts(idlePartitions(groups.state, clock.nowMs())));
    for (let isDone = false; !isDone && !this.#isStopped;) {
      const command = {
        kind: "expireOffsets",
        logStarts,
        deletionMs: deletionTime(clock),
      } as const;
      const answer = (await groups.submit(command)) as AnswerOf<"expireOffsets">;
      for (const { cause, groupId: group, offsetCount } of answer.expired) {
        logger.warn({ group, offsetCount }, `a group's offsets expired, because ${causes[cause]}`);
      }
      const unchosen = answer.expired.filter(({ cause }) => cause !== "age");
      if (unchosen.length > 0) {
        await onExpired?.(unchosen.map(({ groupId }) => groupId));
      }
      isDone = answer.isDone;
    }
  }
}
