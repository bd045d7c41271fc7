// The rights that the requests about a queue's jobs need.

import { groupResource } from "../../../requests/authorization.js";

interface JobsOfTopic {
  readonly groupId: string;
  readonly topicId: string;
}

const whole = ({ groupId, topicId }: JobsOfTopic) => [groupResource(groupId), { topicId }];

/** Keys, values and errors may be private, so seeing them needs the right to read the topic. */
export const readerRights = { group: "describe", topic: "read", whole } as const;

/** A worker can finish any job, so these rights also allow retrying and removing one. */
export const workerRights = { group: "read", topic: "read", whole } as const;
