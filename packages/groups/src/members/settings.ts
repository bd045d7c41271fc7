// Validates a member's settings against the broker's limits.

import { topicNameProblem } from "@millrace/protocol";
import { assignors } from "../assignors/index.js";
import { type Refusal, refused } from "../command.js";
import type { GroupsConfig } from "../groups-config.js";
import { sessionTimeoutProblem } from "../refusals.js";
import type { Member } from "../state/group-state.js";
import { topicPatternProblem } from "../topic-pattern.js";

type Settings = Member["settings"];

/** The error to answer with, or undefined when all is well. */
export function settingsProblem(settings: Settings, config: GroupsConfig): Refusal | undefined {
  const { assignor, pattern, topics, sessionTimeoutMs } = settings;
  if (assignor !== null && !assignors.has(assignor)) {
    const known = [...assignors.keys()].join(", ");
    return refused(
      "UNSUPPORTED_ASSIGNOR",
      `there is no assignor "${assignor}"; there are ${known}`,
    );
  }
  const badTimeout = sessionTimeoutProblem(sessionTimeoutMs, config);
  if (sessionTimeoutMs !== 0 && badTimeout !== undefined) {
    return badTimeout;
  }
  if (settings.instanceId === "") {
    return refused("INVALID_REQUEST", "an instance id has at least one character");
  }
  const problem = pattern === null ? undefined : topicPatternProblem(pattern);
  if (problem !== undefined) {
    return refused("INVALID_REQUEST", problem);
  }
  const wrong = topics.find((topic) => topicNameProblem(topic) !== undefined);
  return wrong === undefined
    ? undefined
    : refused(
        "INVALID_TOPIC_EXCEPTION",
        `${JSON.stringify(wrong)}: ${topicNameProblem(wrong) ?? ""}`,
      );
}

export function isSame(a: Member, b: Member): boolean {
  return JSON.stringify([a.settings, a.regex]) === JSON.stringify([b.settings, b.regex]);
}
