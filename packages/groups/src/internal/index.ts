/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */

export type { CommitRequest } from "../command.js";
export { CROWDED_SHARE } from "../offsets/expiry.js";
export { changedPages } from "../queues/queue-pages.js";
export { mirroredDefaults, positionEpochOf } from "../queues/queue-state.js";
export { setOrDelete } from "../state/apply.js";
export { matchesTopicPattern, topicPatternProblem } from "../topic-pattern.js";
