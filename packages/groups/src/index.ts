/**
 * Consumer groups as a pure state machine: members, assignors, committed offsets.
 * @packageDocumentation
 */

export type { GroupTopic } from "./assignment/topics.js";
export { assignors } from "./assignors/index.js";
export type { ClassicDescription } from "./classic-requests.js";
export type {
  CommitRequest,
  FetchedOffset,
  GroupAnswer,
  GroupCommand,
  GroupDescription,
  GroupFacts,
  HeartbeatRequest,
  KeptPosition,
} from "./command.js";
export { type GroupConnection, GroupCoordinator, type GroupTopics } from "./group-coordinator.js";
export type { GroupMachine } from "./group-machine.js";
export { groupPartition } from "./group-partition.js";
export { type GroupsConfig, groupsConfigDefaults } from "./groups-config.js";
export { CROWDED_SHARE } from "./offsets/expiry.js";
export { positionEpochOf } from "./offsets/position-epoch.js";
export type { TopicPositions } from "./offsets/positions.js";
export type { GroupOverview } from "./operations/describe.js";
export { changedPages } from "./queues/queue-pages.js";
export { mirroredDefaults } from "./queues/queue-state.js";
export { setOrDelete } from "./state/apply.js";
export type { GroupState } from "./state/group-state.js";
export { matchesTopicPattern, topicPatternProblem } from "./topic-pattern.js";
