// The roles of topics: what a topic is for, and whose it is (ADR 74).

import { deadLetterTopicOf, resultsTopicOf, stepsTopicOf } from "../../headers/job-id.js";
import { wakesQueueOf } from "../../headers/steps.js";
import { boolean, type Infer, integer, map, oneOf, optional, text } from "../../schema.js";
import { topicName } from "../fields.js";
import { GROUP_ID_LENGTH_MAX } from "../groups/groups.js";

export const topicRoleNames = ["jobs", "results", "steps", "wakes", "letters"] as const;

export type TopicRoleName = (typeof topicRoleNames)[number];

/** Returns the names under which clients look for the topics of a defined queue. */
export const queueTopicNames = (queue: string): Record<TopicRoleName, string> => ({
  jobs: queue,
  results: resultsTopicOf(queue),
  steps: stepsTopicOf(queue),
  wakes: wakesQueueOf(queue),
  letters: deadLetterTopicOf(queue),
});

const owner = text(GROUP_ID_LENGTH_MAX);

export const topicRole = map({
  /** "jobs", "results", "steps", "wakes" or "letters". "none" is the decision that the topic is an ordinary one. */
  role: text(64),
  /** The queue or the group; empty if there is none, or if the caller may not describe it. */
  owner,
  /** Others than the owner use the topic too. */
  isShared: optional(boolean, false),
  /** When the topic got the role. */
  sinceMs: integer(0),
});

export type TopicRole = Infer<typeof topicRole>;

export const declareTopicRoleRequest = map({
  topic: topicName,
  /** `none` needs `delete` on the topic, besides `write`. Neither undoes an operator's decision. */
  role: oneOf("letters", "none"),
  /** The group whose letters go there; empty without a group. */
  owner,
  /** The caller has just created the topic. With `create` on it, a queue's own topic may then be deleted with the queue. */
  isCreated: boolean,
});

export const declareTopicRoleResponse = map({});

export const alterTopicRoleRequest = map({
  topic: topicName,
  role: oneOf(...topicRoleNames, "none"),
  /** The queue of the role. With `letters` it may be a group, or empty. */
  owner,
});

export const alterTopicRoleResponse = map({});
