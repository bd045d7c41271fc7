// Decides which readers get a letter's record when it returns to its source.

import { base64Of } from "@millrace/client-core";
import { ANONYMOUS, KEY_INDEX_KEY, type TopicImage, topicConfig } from "@millrace/controller";
import { contentChecksum, isNamedAfter, isSealed, type ResponseOf } from "@millrace/protocol";
import type { Access } from "../../../security/access.js";
import type { QueueBroker } from "../services.js";
import type { GroupKinds } from "./group-kinds.js";
import { findProven } from "./letter-sources.js";
import type { LetterTopic, StoredLetter } from "./letter-topic.js";
import { PeerLog } from "./peer-log.js";

export type Outcome = ResponseOf<"settleLetters">["outcomes"][number];

/**
 * The readers of a letter's record. Its `doubt` is one of these:
 * - `"unproven"`: only the letter names its source.
 * - `"outdated"`: its key has a newer value in a compacted topic. `"unchecked"`: the caller may not find that out.
 * - `"history"`: the topic has `key.index`, where a record for all would be a second event of its key.
 * - `"orphaned"`: the letter names no group, or its group is gone, so only a replay for all has a reader.
 */
export type Audience = Pick<Outcome, "doubt" | "fate">;

export interface AudienceQuery {
  readonly topic: LetterTopic;
  readonly access: Access;
  readonly kinds: GroupKinds;
  /** The sources that the caller vouches for. */
  readonly allow: readonly string[];
  readonly isForAll: boolean;
  /** Whether the record is also a job that stays failed, which a record for all readers would run. */
  readonly sharesHeldJob: (letter: StoredLetter) => boolean;
}

export const hasKeyIndex = ({ controller }: QueueBroker, { name }: TopicImage): boolean =>
  topicConfig(controller.image, name).get(KEY_INDEX_KEY) === "true";

/** Resolves to the letters for whose key the topic's latest record has another value. */
async function findOutdated(
  topic: LetterTopic,
  source: TopicImage,
  letters: readonly StoredLetter[],
): Promise<Set<StoredLetter>> {
  const nameOf = (key: Uint8Array | null): string | null => key && base64Of(key);
  const keys = new Set(letters.map(({ key }) => nameOf(key)));
  const latest = new Map<
    string | null,
    { partition: number; timestamp: number; checksum: number }
  >();
  for (const log of await PeerLog.openAll(topic.broker, source)) {
    const { bounds, partition } = log;
    for await (const { found } of log.read([{ from: bounds.start, to: bounds.end }])) {
      for (const { record } of found.filter(
        (it) => keys.has(nameOf(it.record.key)) && !isSealed(it.record),
      )) {
        const { key, timestamp, value } = record;
        const known = latest.get(nameOf(key));
        // A key moves when partitions are added. Between partitions the later timestamp wins.
        if (known === undefined || known.partition === partition || known.timestamp <= timestamp) {
          latest.set(nameOf(key), { partition, timestamp, checksum: contentChecksum(key, value) });
        }
      }
      await topic.steps.next();
    }
  }
  return new Set(
    letters.filter(
      ({ checksum, key }) => (latest.get(nameOf(key))?.checksum ?? checksum) !== checksum,
    ),
  );
}

/** Resolves to a function that gives the audience of each of these letters. */
export async function audienceOf(
  query: AudienceQuery,
  source: TopicImage,
  letters: readonly StoredLetter[],
): Promise<(letter: StoredLetter) => Audience> {
  const { access, isForAll, kinds, topic } = query;
  const { broker } = topic;
  const mayRead = access.may("read", "topic", source.name);
  const isOrphan = (letter: StoredLetter): boolean => kinds.of(letter) === "gone";
  const narrowed = (letter: StoredLetter, doubt: Audience["doubt"]): Audience => ({
    fate: isOrphan(letter) ? "open" : "group",
    doubt,
  });
  // A caller without a login has only the rights that every client has.
  if (
    access.principal !== ANONYMOUS &&
    !query.allow.includes(source.name) &&
    !isNamedAfter(topic.image.name, source.name)
  ) {
    const proven = await findProven(topic, source, mayRead ? letters : []);
    return (letter) =>
      proven.has(letter) ? narrowed(letter, "unproven") : { fate: "open", doubt: "unproven" };
  }
  const wantsAll = (letter: StoredLetter): boolean =>
    isOrphan(letter) || (isForAll && !query.sharesHeldJob(letter));
  const isIndexed = hasKeyIndex(broker, source);
  const isCompacted = !isIndexed && broker.partitions.deleteRetentionMs(source.name) !== undefined;
  const risky = isCompacted && mayRead ? letters.filter(wantsAll) : [];
  const outdated = risky.length > 0 ? await findOutdated(topic, source, risky) : undefined;
  return (letter) => {
    if (!wantsAll(letter)) {
      return { fate: "group" };
    }
    if (isIndexed || outdated?.has(letter) || (isCompacted && !mayRead)) {
      return narrowed(letter, isIndexed ? "history" : mayRead ? "outdated" : "unchecked");
    }
    return isForAll ? { fate: "all" } : { fate: "open", doubt: "orphaned" };
  };
}
