// Which topics a member reads: those that it names, and those that match its pattern.

import type { TopicId } from "@millrace/protocol";
import type { Member } from "../state/group-state.js";
import { matchesTopicPattern } from "../topic-pattern.js";

/** A topic as the cluster's metadata has it. */
export interface GroupTopic {
  readonly name: string;
  readonly topicId: TopicId;
  readonly partitionCount: number;
  /** Patterns do not match internal topics. */
  readonly isInternal: boolean;
}

/** The longest list of subscribed topics that is searched without an index. */
const SHORT_LIST = 16;
const indexes = new WeakMap<readonly string[], ReadonlySet<string>>();

/** Callers ask for each topic of the cluster, and a member can subscribe to 10,000 topics. */
function includes(topics: readonly string[], name: string): boolean {
  if (topics.length <= SHORT_LIST) {
    return topics.includes(name);
  }
  const index = indexes.getOrInsertComputed(topics, () => new Set(topics));
  return index.has(name);
}

export function reads(
  { settings }: Member,
  { name, isInternal }: Omit<GroupTopic, "topicId" | "partitionCount">,
): boolean {
  const { pattern, topics } = settings;
  return (
    includes(topics, name) ||
    (pattern !== null && !isInternal && matchesTopicPattern(pattern, name))
  );
}

const placesByName = new WeakMap<readonly GroupTopic[], ReadonlyMap<string, number>>();

/** Returns the topics that the member reads, in their order. Only a pattern visits the others. */
export function topicsRead(member: Member, all: readonly GroupTopic[]): GroupTopic[] {
  const { pattern, topics } = member.settings;
  if (pattern !== null) {
    return all.filter((topic) => reads(member, topic));
  }
  const places = placesByName.getOrInsertComputed(
    all,
    () => new Map(all.map(({ name }, place) => [name, place])),
  );
  return [...new Set(topics)]
    .flatMap((name) => places.get(name) ?? [])
    .sort((one, other) => one - other)
    .flatMap((place) => all[place] ?? []);
}
