// The fixed limits on waiting work. Tests choose smaller ones.

export interface WorkLimits {
  /** The unfinished jobs of a queue's partition that are not parked. Default: what a progress holds. */
  readonly queuePlaces?: number;
  /** The parked jobs of a prioritized queue, beyond which it ranks no new job. Default: a million. */
  readonly rankedJobs?: number;
  /** The bytes of queues' pages that a broker gives to one cut of a mirror. Default: what a cut holds. */
  readonly cutPageBytes?: number;
  /** The entries that the delay log has room for, for each of its partitions. One may use the room of others. */
  readonly delayedRecords: number;
  /** The schedules in one partition of the delay log. */
  readonly schedules: number;
}

export const workLimits: WorkLimits = { delayedRecords: 10_000_000, schedules: 250_000 };
