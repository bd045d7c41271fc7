// The work that one broker does for a whole mirror: topics, groups, schemas, and the steps of a
// promotion or a reversal. It runs on the controller's node, and keeps its state in the metadata.

import type { Mirror } from "@millrace/controller/internal";
import { applyCut } from "../cuts/apply-cut.js";
import type { CutFollower } from "../cuts/cut-follower.js";
import { sourceNotes, storedNotes } from "../notes.js";
import { Problems } from "../problems.js";
import type { SchemaFollower } from "../schemas/schema-follower.js";
import type { Source } from "../sources/source.js";
import { isReversing } from "../topics.js";
import type { Worker, WorkerContext } from "../worker.js";
import { checkTombstones } from "./check-tombstones.js";
import { GroupFollower } from "./follow-groups.js";
import { followTopics } from "./follow-topics.js";
import { canFinish, Obstacles } from "./obstacles.js";
import { Drain, finishPromotion, hasArrived, stopCopying } from "./promotion.js";
import { advanceReversal, releaseOrphans } from "./reversal.js";
import { Round } from "./round.js";

const INTERVAL_MS = 5_000;
const RETRY_MS = 1_000;

/** Runs `plan` on the controller's node: at intervals, after each change, and while it is urgent. */
export class Planner implements Worker {
  readonly problems: Problems;
  readonly #context: WorkerContext;
  readonly #plan: (round: Round) => Promise<void>;
  #revision = -1;
  #dueMs = 0;

  constructor(context: WorkerContext, plan: (round: Round) => Promise<void>) {
    this.problems = new Problems(context.broker.runtime.clock);
    this.#context = context;
    this.#plan = plan;
  }

  async step(mirror: Mirror): Promise<void> {
    const { controller, runtime } = this.#context.broker;
    if (controller.controllerId === controller.nodeId) {
      const isSteady = mirror.state === "running" || mirror.state === "paused";
      const isUrgent = !isSteady || mirror.isOnce || isReversing(controller.image, mirror);
      const isDue =
        mirror.revision !== this.#revision || runtime.clock.monotonicMs() >= this.#dueMs;
      if (!isUrgent && !isDue) {
        return;
      }
      this.#revision = mirror.revision;
      const round = new Round(this.#context, mirror, this.problems);
      await this.problems.attempt("", () => this.#plan(round));
      this.problems.endRound();
      this.#dueMs = runtime.clock.monotonicMs() + (this.problems.isEmpty ? INTERVAL_MS : RETRY_MS);
    } else {
      this.problems.endRound();
    }
  }
}

/** Returns the plan for a mirror of a source. */
export function inboundPlan(
  source: Source,
  { cutFollower, schemas }: { cutFollower: CutFollower; schemas: SchemaFollower | undefined },
) {
  const groups = new GroupFollower(source);
  const drain = new Drain(source);
  const obstacles = new Obstacles(drain);
  const follow = async (round: Round): Promise<void> => {
    const { problems } = round;
    const { copiesGroups, isOnce, state } = round.mirror;
    const view = await source.describe();
    const done = [await followTopics(round, view)];
    if (state === "running") {
      await problems.attempt("promotion", () => drain.cancel(round, view));
    }
    await round.readProgress();
    // The last groups and schemas are read after the last records have arrived.
    done.push(
      await checkTombstones(round, view),
      await problems.attempt("schemas", () => schemas?.follow(round, view)),
      !copiesGroups || (await problems.attempt("groups", () => groups.follow(round, view))),
    );
    // The source is blocked only for a mirror that can finish.
    const isReady = done.every(Boolean) && canFinish(round, view);
    let isFinal = isReady && isOnce;
    if (isReady && state === "draining") {
      await problems.attempt("promotion", async () => {
        isFinal ||= await drain.isFinal(round, view);
      });
    }
    const notes = storedNotes([...round.notes, ...sourceNotes(round.broker, round.mirror, view)]);
    if (isFinal && hasArrived(round, view)) {
      // The last cut brings the delayed records that wait at the source.
      await stopCopying(round, view, {
        notes,
        hasDelayedRecords: await cutFollower.followDrained(),
      });
    } else if (notes.join() !== round.mirror.notes.join()) {
      await round.store({ notes });
    }
  };
  return async (round: Round): Promise<void> => {
    const { state } = round.mirror;
    await releaseOrphans(round);
    if (state === "promoting" || state === "deleting") {
      if (await applyCut(round, source)) {
        await finishPromotion(round);
      }
    } else if (isReversing(round.image, round.mirror)) {
      await advanceReversal(round, source);
    } else if (state !== "paused") {
      await round.problems.attempt("", () => follow(round));
      await obstacles.review(round);
    }
  };
}
