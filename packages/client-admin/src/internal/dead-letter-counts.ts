// Asks the brokers for the open letters of each dead-letter topic.

import { DEAD_LETTER_MARKS_PREFIX, isLikelyLetterTopic, reasonOf } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { type AdminContext, call } from "../calls/call.js";
import { mapBounded } from "../calls/map-bounded.js";
import type { ClusterTraffic } from "../cluster-watch.js";

export interface DeadLetterCount {
  readonly topic: string;
  /** The letters that were neither replayed nor dropped; null if `failure` is set. */
  readonly open: number | null;
  /** True when there are too many letters to read, and a part of `open` is offsets. */
  readonly isUpperBound: boolean;
  /** Set when an open letter is older than half the topic's `retention.ms`. */
  readonly isExpiring?: true;
  /** The letters behind the last mark that the topic has deleted. Absent if there is none. */
  readonly deleted?: number;
  /** Set if no role says that it is a dead-letter topic. */
  readonly isGuessed?: true;
  /** Set if the letters are those of a queue with steps, which they do not keep for ever. */
  readonly hasSteps?: true;
  /** The reason why the topic could not be checked. */
  readonly failure: string | null;
}

export async function countDeadLetters(
  context: AdminContext,
  { groups, nodes, topics }: ClusterTraffic,
  signal: AbortSignalLike,
): Promise<DeadLetterCount[]> {
  const groupIds = new Set(groups.map(({ groupId }) => groupId));
  const found = new Set(nodes.flatMap((node) => node?.letterTopics ?? []));
  const hasOldNode = nodes.some((node) => node !== undefined && node.letterTopics === undefined);
  const names = topics.flatMap(({ ledCount, name, partitionCount, records }) => {
    const isKnown = found.has(name) || groupIds.has(DEAD_LETTER_MARKS_PREFIX + name);
    const isLed = ledCount >= partitionCount;
    // The name decides if a leader that could tell more is down, or not upgraded yet.
    const isLikely = (hasOldNode || !isLed) && isLikelyLetterTopic(name);
    return (isKnown || isLikely) && (records > 0 || !isLed) ? name : [];
  });
  const counts = await mapBounded(names.sort(), async (topic): Promise<DeadLetterCount | []> => {
    try {
      const { body } = await call(context, { signal }, (attempt) =>
        context.client.request("any", "countLetters", { topic }, attempt),
      );
      const { deleted, hasSteps, isExpiring, open, standing, unread } = body;
      const warnings = {
        ...(isExpiring && { isExpiring }),
        ...(hasSteps && { hasSteps }),
        ...(deleted > 0 && { deleted }),
        ...(standing === "guessed" && { isGuessed: true as const }),
      };
      return standing === "none"
        ? []
        : { topic, open, isUpperBound: unread > 0, ...warnings, failure: null };
    } catch (error) {
      const failure = signal.aborted ? "no response in time" : reasonOf(error);
      return { topic, open: null, isUpperBound: false, failure };
    }
  });
  return counts.flat();
}
