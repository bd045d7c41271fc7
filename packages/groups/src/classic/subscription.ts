// Reads the topics in a consumer's JoinGroup metadata (Kafka's `ConsumerProtocolSubscription`): a
// version of 2 bytes, a count of 4, and each name behind its length of 2.

const NAMES_AT = 6;

/** Returns the names' bytes as texts, sorted; undefined if the bytes are no subscription. */
function subscribedTopics(metadata: Uint8Array): string[] | undefined {
  if (metadata.length < NAMES_AT) {
    return undefined;
  }
  const view = new DataView(metadata.buffer, metadata.byteOffset, metadata.byteLength);
  const topics: string[] = [];
  let at = NAMES_AT;
  for (let left = view.getInt32(2); left > 0; left--) {
    const start = at + 2;
    at = start <= metadata.length ? start + view.getUint16(at) : start;
    if (at > metadata.length) {
      return undefined;
    }
    topics.push(metadata.subarray(start, at).join());
  }
  return topics.sort();
}

/**
 * Whether two subscriptions name other topics. The remaining bytes hold the member's generation and
 * partitions, which differ after every restart.
 */
export const namesOtherTopics = (one: Uint8Array, other: Uint8Array): boolean =>
  subscribedTopics(one)?.join(" ") !== subscribedTopics(other)?.join(" ");

/** Metadata that is no subscription may stand for any topic. A topic's name is ASCII. */
export const maySubscribeTo = (metadata: Uint8Array, topic: string): boolean =>
  subscribedTopics(metadata)?.includes(Array.from(topic, (it) => it.charCodeAt(0)).join()) ?? true;
