// The operator's settings for groups. Kafka's configuration keys are in the comments.

export interface GroupsConfig {
  /** `group.consumer.session.timeout.ms`: for members that do not say. */
  readonly sessionTimeoutMs: number;
  /** `group.consumer.min.session.timeout.ms` */
  readonly sessionTimeoutMinMs: number;
  /** `group.consumer.max.session.timeout.ms` */
  readonly sessionTimeoutMaxMs: number;
  /**
   * `group.disconnect.grace.ms`: a member whose connection broke keeps its partitions for this
   * long.
   */
  readonly disconnectGraceMs: number;
  /** How long a member may take to give up a partition, unless it sets its own timeout. */
  readonly rebalanceTimeoutMs: number;
  /** `group.consumer.max.size`: members of one group. */
  readonly groupSizeMax: number;
  /** `offset.metadata.max.bytes` */
  readonly offsetMetadataMaxBytes: number;
  /**
   * `offsets.retention.minutes`, in milliseconds: how long a group without members keeps its
   * offsets.
   */
  readonly offsetsRetentionMs: number;
  /**
   * `group.initial.rebalance.delay.ms`: how long the first members of a classic group wait for
   * others.
   */
  readonly initialRebalanceDelayMs: number;
  /** At least this long between two assignments of one group. */
  readonly assignmentIntervalMs: number;
  /** The maximum estimated memory of this node's groups. It bounds what clients can fill. */
  readonly stateBytesMax: number;
}

export const groupsConfigDefaults: GroupsConfig = {
  sessionTimeoutMs: 30_000,
  sessionTimeoutMinMs: 1_000,
  sessionTimeoutMaxMs: 1_800_000,
  disconnectGraceMs: 2_000,
  rebalanceTimeoutMs: 300_000,
  groupSizeMax: 10_000,
  offsetMetadataMaxBytes: 4_096,
  offsetsRetentionMs: 7 * 24 * 3_600_000,
  initialRebalanceDelayMs: 3_000,
  assignmentIntervalMs: 200,
  stateBytesMax: 256 * 1024 * 1024,
};
