// The work that one broker does for a whole mirror: topics, groups, schemas, and the steps of a
// promotion or a reversal. It runs on the controller's node, and keeps its state in the metadata.

import type { Mirror } from "@millrace/controller";
import type { CutFollower } from "../cuts/cut-follower.js";
import { sourceNotes, storedNotes } from "../notes.js";
import { isEnding } from "../phases.js";
import { Problems } from "../problems.js";
import type { SchemaFollower } from "../schemas/schema-follower.js";
import type { Source } from "../sources/source.js";
import { isReversing } from "../topics.js";
import { Pass } from "../workers/pass.js";
import type { Worker, WorkerContext } from "../workers/worker.js";
import { applyCut } from "./apply-cut.js";
import { checkTombstones } from "./check-tombstones.js";
import { GroupFollower } from "./follow-groups.js";
import { followHolds } from "./follow-holds.js";
import { followTopics } from "./follow-topics.js";
import { canFinish, Obstacles } from "./obstacles.js";
import { Drain, finishPromotion, hasArrived, stopCopying } from "./promotion.js";
import { advanceReversal, releaseOrphans } from "./reversal.js";

const INTERVAL_MS = 5_000;
const RETRY_MS = 1_000;

/** Runs `plan` on the controller's node: at intervals, after each change, and while it is urgent. */
export class Planner implements Worker {
  readonly problems: Problems;
  readonly #context: WorkerContext;
  readonly #plan: (pass: Pass) => Promise<void>;
  #revision = -1;
  #dueMs = 0;

  constructor(context: WorkerContext, plan: (pass: Pass) => Promise<void>) {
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
      const pass = new Pass(this.#context, mirror, this.problems);
      await this.problems.attempt("", () => this.#plan(pass));
      this.problems.endPass();
      this.#dueMs = runtime.clock.monotonicMs() + (this.problems.isEmpty ? INTERVAL_MS : RETRY_MS);
    } else {
      this.problems.endPass();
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
  const follow = async (pass: Pass): Promise<void> => {
    const { problems } = pass;
    const { copiesGroups, isOnce, state } = pass.mirror;
    const view = await source.describe();
    const done = [await followTopics(pass, view)];
    if (state === "running") {
      await problems.attempt("promotion", () => drain.cancel(pass, view));
    }
    await pass.readProgress();
    // The last groups and schemas are read after the last records have arrived.
    done.push(
      await checkTombstones(pass, view),
      await problems.attempt("holds", () => followHolds(pass, view)),
      await problems.attempt("schemas", () => schemas?.follow(pass, view)),
      !copiesGroups || (await problems.attempt("groups", () => groups.follow(pass, view))),
    );
    // The source is blocked only for a mirror that can finish.
    const isReady = done.every(Boolean) && canFinish(pass, view);
    let isFinal = isReady && isOnce;
    if (isReady && state === "draining") {
      await problems.attempt("promotion", async () => {
        isFinal ||= await drain.isFinal(pass, view);
      });
    }
    const notes = storedNotes([...pass.notes, ...sourceNotes(pass.broker, pass.mirror, view)]);
    if (isFinal && hasArrived(pass, view)) {
      // The last cut brings the delayed records that wait at the source.
      await stopCopying(pass, view, {
        notes,
        hasDelayedRecords: await cutFollower.followDrained(),
      });
    } else if (notes.join() !== pass.mirror.notes.join()) {
      await pass.store({ notes });
    }
  };
  return async (pass: Pass): Promise<void> => {
    const { state } = pass.mirror;
    await releaseOrphans(pass);
    if (isEnding(pass.mirror)) {
      if (await applyCut(pass, source)) {
        await finishPromotion(pass);
      }
    } else if (isReversing(pass.image, pass.mirror)) {
      await advanceReversal(pass, source);
    } else if (state !== "paused") {
      await pass.problems.attempt("", () => follow(pass));
      await obstacles.review(pass);
    }
  };
}
