// The lanes whose first record may start, in the order in which they became ready. A lane leaves and
// joins them for each of its records, which a linked list does without the hashing of a `Set`.

import type { TaskLane } from "./run-task.js";

export class ReadyLanes {
  #first: TaskLane | undefined;
  #last: TaskLane | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Each lane's `nextReady` leads to the others. */
  get first(): TaskLane | undefined {
    return this.#first;
  }

  has(lane: TaskLane): boolean {
    return lane.previousReady !== undefined || this.#first === lane;
  }

  /** A lane that is ready already keeps its place. */
  add(lane: TaskLane): void {
    if (!this.has(lane)) {
      this.#link(this.#last, lane);
      this.#last = lane;
      this.#count(lane, 1);
    }
  }

  delete(lane: TaskLane): void {
    if (this.has(lane)) {
      this.#link(lane.previousReady, lane.nextReady);
      lane.previousReady = undefined;
      lane.nextReady = undefined;
      this.#count(lane, -1);
    }
  }

  #count({ progress }: TaskLane, change: 1 | -1): void {
    this.#size += change;
    if (progress !== undefined) {
      progress.readyCount += change;
    }
  }

  #link(before: TaskLane | undefined, after: TaskLane | undefined): void {
    if (before === undefined) {
      this.#first = after;
    } else {
      before.nextReady = after;
    }
    if (after === undefined) {
      this.#last = before;
    } else {
      after.previousReady = before;
    }
  }
}
