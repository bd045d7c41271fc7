// Decides where a replay may write without being told. A letter names its source in a header, which
// every writer of the dead-letter topic can set. The replay often runs with more rights than those
// writers have, so the header alone must not choose the target.

import type { FailedRecord } from "./failed-record.js";

const MARK = "(?:dead|dlq|dlt)";
const MARK_AFTER = new RegExp(`^[._-]${MARK}(?:$|[._-])`, "i");
const MARK_BEFORE = new RegExp(`^${MARK}[._-]$`, "i");

/**
 * Whether a dead-letter topic is named after the source, as `orders-dead`, `orders-dead-billing`,
 * `orders.DLT` and `dlq.orders` are after `orders`. The ACLs decide who may write under that name.
 */
export function isNamedAfter(deadLetterTopic: string, source: string): boolean {
  const restLength = deadLetterTopic.length - source.length;
  return (
    (deadLetterTopic.startsWith(source) && MARK_AFTER.test(deadLetterTopic.slice(source.length))) ||
    (deadLetterTopic.endsWith(source) && MARK_BEFORE.test(deadLetterTopic.slice(0, restLength)))
  );
}

/**
 * Returns the source that a letter claims, if the operator must confirm it before a replay.
 * @param isLoggedIn a replay without a login has only the rights that every client has
 */
export function unprovenSource(
  { origin, record }: FailedRecord,
  isLoggedIn: boolean,
): string | undefined {
  const isProven = origin === undefined || !isLoggedIn || isNamedAfter(record.topic, origin.topic);
  return isProven ? undefined : origin.topic;
}
