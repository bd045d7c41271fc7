// Runs the assignors, one group after the other, in slices between which the process serves others.

import type { Coordinator } from "@millrace/coordinator";
import type { Clock, Logger } from "@millrace/runtime";
import { Budget, retry, yieldToEventLoop } from "@millrace/runtime";
import type { Assignment, Assignor } from "../assignors/assignor.js";
import { assignors } from "../assignors/index.js";
import type { AnswerOf, GroupAnswer, GroupCommand } from "../command.js";
import { countOf, type TopicPartitions } from "../partitions.js";
import type { Group, GroupState } from "../state/group-state.js";
import { assignorInput, chosenAssignor } from "./input.js";
import type { GroupTopic } from "./topics.js";

/** Whatever else the process does waits this long at most. */
const SLICE_MS = 5;
/** Partitions in one command: its records have to fit into one batch. */
const PIECE_PARTITIONS_MAX = new Budget("group.assignment.partitions", 20_000);

type Due = AnswerOf<"dueAssignments">[number];
type Target = readonly [memberId: string, partitions: readonly TopicPartitions[]];

export interface AssignmentRunnerOptions {
  readonly groups: Coordinator<GroupState, GroupCommand, GroupAnswer>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The topics that exist now. */
  readonly topics: () => readonly GroupTopic[];
}

export class AssignmentRunner {
  readonly #options: AssignmentRunnerOptions;
  #isStopped = false;
  #sliceStartMs = 0;

  constructor(options: AssignmentRunnerOptions) {
    this.#options = options;
  }

  /** Resolves after `stop`. */
  async run(): Promise<void> {
    const { clock, groups, logger } = this.#options;
    const retrying = (error: unknown): void =>
      logger.warn({ error }, "some groups' partitions could not be assigned; trying again");
    const options = { clock, isOver: () => this.#isStopped, pause: 1_000, report: { retrying } };
    while (!this.#isStopped) {
      await retry(options, async () => {
        const due = (await groups.submit({ kind: "dueAssignments" })) as readonly Due[];
        await this.#assignAll(due);
      });
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  /**
   * Many groups may be due at once, after a failover for example: their records share batches and
   * syncs.
   */
  async #assignAll(due: readonly Due[]): Promise<void> {
    const { clock, groups } = this.#options;
    this.#sliceStartMs = clock.monotonicMs();
    const written: Promise<unknown>[] = [];
    for (const { groupId, change } of due) {
      const group = groups.state.groups.get(groupId);
      const pieces = group === undefined ? [] : piecesOf(await this.#compute(group));
      const writtenOfGroup: Promise<unknown>[] = [];
      for (const [index, targets] of pieces.entries()) {
        const isLast = index === pieces.length - 1;
        if (isLast && index > 0) {
          // The last piece marks the group as assigned, so no earlier one may have been refused.
          await Promise.all(writtenOfGroup);
        }
        const assigned = groups.submit({ kind: "assign", groupId, change, targets, isLast });
        assigned.catch(() => undefined);
        writtenOfGroup.push(assigned);
      }
      written.push(...writtenOfGroup);
    }
    await Promise.all(written);
  }

  async #compute(group: Group): Promise<Assignment> {
    const steps = assignmentOf(group, this.#options.topics());
    for (let step = steps.next(); ; step = steps.next()) {
      if (this.#options.clock.monotonicMs() - this.#sliceStartMs >= SLICE_MS) {
        await this.#letOthers();
      }
      if (step.done === true) {
        return step.value;
      }
    }
  }

  async #letOthers(): Promise<void> {
    const { clock } = this.#options;
    await yieldToEventLoop(clock);
    this.#sliceStartMs = clock.monotonicMs();
  }
}

function* assignmentOf(
  group: Group,
  topics: readonly GroupTopic[],
): Generator<void, Assignment, void> {
  if (group.share !== undefined) {
    // See `shareAssignment`.
    return new Map();
  }
  const assignor = assignors.get(chosenAssignor(group)) as Assignor;
  return yield* assignor(yield* assignorInput(group, topics));
}

/** At least one, even if it is empty: the last one lets partitions move. */
function piecesOf(assignment: Assignment): readonly (readonly Target[])[] {
  let piece: Target[] = [];
  const pieces = [piece];
  let partitionCount = 0;
  for (const target of assignment) {
    partitionCount += countOf(target[1]);
    if (partitionCount > PIECE_PARTITIONS_MAX.limit) {
      piece = [];
      pieces.push(piece);
      partitionCount = countOf(target[1]);
    }
    piece.push(target);
  }
  return pieces;
}
