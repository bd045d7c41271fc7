/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */
export { mirroredDefaults } from "../queues/queue-state.js";
export { matchesTopicPattern, topicPatternProblem } from "../topic-pattern.js";
