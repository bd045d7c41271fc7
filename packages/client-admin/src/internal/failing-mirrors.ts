// Tells which topics of a mirror its problems affect, and what is known of their lag.

import type { MirrorDescription } from "../features/mirror-types.js";

/** A problem with one of these causes stops only its own topic. */
const topicCauses = new Set(["trimmed", "diverged", "recreated", "deleted", "conflict"]);

/** A subject is a topic, a partition such as `orders-0`, or a part of the mirror. */
export function isFailing(
  { problems, topics }: Pick<MirrorDescription, "problems" | "topics">,
  topic: string | undefined,
): boolean {
  return problems.some(({ cause, subject }) => {
    const names = [subject, subject.replace(/-\d+$/, "")];
    const isOfOneTopic = topicCauses.has(cause) && topics.some(({ name }) => names.includes(name));
    return !isOfOneTopic || topic === undefined || names.includes(topic);
  });
}

export function mirrorLagText(
  { isStale, lagRecords }: MirrorDescription["topics"][number],
  countText: (count: number) => string,
): string {
  return lagRecords === null ? "unknown" : `${isStale ? "≥" : ""}${countText(lagRecords)}`;
}
