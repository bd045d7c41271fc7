// Lets a reader that keeps its own positions store their leader epochs.

import type { TopicPartition } from "@millrace/protocol";
import { Consumer } from "../consumer.js";

/** Returns the leader epoch of the fetched record before an offset; -1 if it is unknown. */
export function epochBefore(
  consumer: Consumer,
  { topic, partition }: TopicPartition,
  offset: number,
): number {
  return Consumer.coreOf(consumer).subscription.find(topic, partition)?.epochs.before(offset) ?? -1;
}
