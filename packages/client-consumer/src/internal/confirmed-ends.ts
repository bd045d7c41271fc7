// The ends of a consumer's partitions, for a reader whose result would be wrong without a record.

import { UnconfirmedEnds } from "../bounds/unconfirmed-ends.js";
import { Consumer } from "../consumer.js";
import type { EndOffset } from "../partitions/offset-query.js";

const RETRY_MS = 250;

/**
 * Returns ends that cover every record which was committed before the call.
 * @throws MillraceError `UNCONFIRMED_END`, and the errors of `Consumer.endOffsets`
 */
export async function confirmedEnds(consumer: Consumer): Promise<EndOffset[]> {
  const { client, config, subscription } = Consumer.coreOf(consumer);
  const policy = new UnconfirmedEnds(client.runtime, config);
  for (;;) {
    const ends = await consumer.endOffsets();
    const unconfirmed = ends.filter(({ isUnconfirmed }) => isUnconfirmed === true);
    if (unconfirmed.length === 0 || !policy.shouldRetry()) {
      policy.judge(unconfirmed);
      fetchUpTo(consumer, ends);
      return ends;
    }
    subscription.update();
    await client.runtime.clock.sleep(RETRY_MS);
  }
}

/** Without a record of its keys, a consumer with `keys` would pass the ends only after its long poll. */
function fetchUpTo(consumer: Consumer, ends: readonly EndOffset[]): void {
  const core = Consumer.coreOf(consumer);
  if (core.config.keys === undefined) {
    return;
  }
  for (const { offset, partition, topic } of ends) {
    const state = core.subscription.find(topic, partition);
    if (state !== undefined) {
      state.knownEnd = Math.max(state.knownEnd, offset);
    }
  }
  core.wakeAll();
}
