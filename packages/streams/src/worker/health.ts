// The health of one process of an application, as plain data.

import type { Counters } from "../task/task.js";

/** One task: the same partition number of all inputs. */
export interface TaskHealth {
  readonly partition: number;
  /**
   * `"restoring"`: the task reads its changelog. `"loading"`: it reads its tables before its
   * streams. `"retrying"`: it waits for the next attempt of a failed operator.
   */
  readonly state: "restoring" | "loading" | "running" | "retrying";
  /** The changelog records that this process has applied at the takeover. */
  readonly restoredRecords: number;
  /** The changelog offsets that the restore has yet to read; null until that is known. */
  readonly remainingOffsets: number | null;
  /** The least event time of the task's windows, joins and timers; null without one. */
  readonly eventTime: number | null;
}

/** The result of `Streams.health`. */
export interface StreamsHealth extends Readonly<Counters> {
  /** `"restoring"` holds while any task restores. */
  readonly state: "stopped" | "starting" | "restoring" | "running";
  /** True between `pause()` and `resume()`. */
  readonly isPaused: boolean;
  /** The time for which the process has been unable to read or to commit; 0 when it can. */
  readonly stalledMs: number;
  /** The error that has ended the last run, such as a deleted input; null without one. */
  readonly error: string | null;
  /** The problems of this or the last run that did not end it: late records, invalid rows, and tables that hold a join back. */
  readonly warnings: readonly string[];
  /** The tasks of this process. */
  readonly tasks: readonly TaskHealth[];
}
