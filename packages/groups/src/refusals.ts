// The refusals that several kinds of groups share.

import { type Refusal, refused } from "./command.js";
import type { GroupsConfig } from "./groups-config.js";

export const EMPTY_GROUP_ID = refused("INVALID_GROUP_ID", "a group id has at least one character");

export const MEMORY_FULL = refused(
  "THROTTLING_QUOTA_EXCEEDED",
  "the groups of this coordinator fill the memory that they may take; delete some",
);

/** Refuses a new group on a node whose own memory is full. The groups that exist go on. */
export function newGroupRefusal(state: {
  readonly memoryProblem: () => string | undefined;
}): Refusal | undefined {
  const problem = state.memoryProblem();
  return problem === undefined ? undefined : refused("THROTTLING_QUOTA_EXCEEDED", problem);
}

export const groupFull = ({ groupSizeMax }: GroupsConfig): Refusal =>
  refused(
    "GROUP_MAX_SIZE_REACHED",
    `the group has ${groupSizeMax} members, as many as group.consumer.max.size allows`,
  );

export function sessionTimeoutProblem(
  timeoutMs: number,
  config: GroupsConfig,
): Refusal | undefined {
  const { sessionTimeoutMinMs: min, sessionTimeoutMaxMs: max } = config;
  return timeoutMs < min || timeoutMs > max
    ? refused(
        "INVALID_SESSION_TIMEOUT",
        `the session timeout is ${timeoutMs} ms; this broker allows ${min} to ${max}`,
      )
    : undefined;
}
