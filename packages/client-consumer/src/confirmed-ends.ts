// The ends of a consumer's partitions, for a reader whose result would be wrong without a record.

import type { Offset } from "@millrace/protocol";
import { configForEnds, mayHaveRecords } from "./bounds/keyed-ends.js";
import { UnconfirmedEnds } from "./bounds/unconfirmed-ends.js";
import { Consumer } from "./consumer.js";
import { type EndOffset, queryEndOffsets } from "./partitions/offset-query.js";
import { partitionKey } from "./partitions/partition-state.js";

const RETRY_MS = 250;

/**
 * Returns ends that cover every record which was committed before the call.
 * @throws MillraceError `UNCONFIRMED_END`, and the errors of `Consumer.endOffsets`
 */
export async function confirmedEnds(consumer: Consumer): Promise<EndOffset[]> {
  const { client, config, subscription } = Consumer.coreOf(consumer);
  const policy = new UnconfirmedEnds(client.runtime, config);
  for (;;) {
    const ends = await (config.keys === undefined ? consumer.endOffsets() : keyedEnds(consumer));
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

/**
 * Waits until the caller has read up to `ends`, and names the open transactions that hold it up.
 * @param whenRead resolves when the caller has all records of the partition before the offset
 * @throws MillraceError `UNCONFIRMED_END` on a mirror that does not get the end of such a transaction
 */
export async function whenReadTo(
  consumer: Consumer,
  ends: readonly EndOffset[],
  whenRead: (partition: number, offset: Offset) => Promise<void>,
): Promise<void> {
  const waits = new Map(
    ends.map(({ offset, partition, topicId }) => {
      const wait = { offset, ...Promise.withResolvers<void>() };
      whenRead(partition, offset).then(wait.resolve, wait.reject);
      return [partitionKey(topicId, partition), wait];
    }),
  );
  const failure = Promise.withResolvers<never>();
  const unwatch = Consumer.coreOf(consumer).transactions.watch({
    boundOf: ({ key }) => waits.get(key)?.offset ?? 0,
    endAt({ key, partition }, offset) {
      const wait = waits.get(key);
      if (wait !== undefined) {
        wait.offset = offset;
        whenRead(partition, offset).then(wait.resolve, wait.reject);
      }
    },
    fail: failure.reject,
  });
  const all = Promise.all(Array.from(waits.values(), ({ promise }) => promise));
  await Promise.race([all, failure.promise]).finally(unwatch);
}

/** Resolves when each partition that can have records for the consumer has a position. */
export async function whenReadable(consumer: Consumer): Promise<void> {
  const core = Consumer.coreOf(consumer);
  const { client, config, subscription } = core;
  const isReadable = (): boolean =>
    subscription.isAssigned &&
    [...subscription.states()].every(
      (state) => state.isStarted || !mayHaveRecords(client, config, state),
    );
  core.start();
  await core.readiness.wait(config.keys && isReadable);
}

/** A partition that cannot have the keys ends at 0, and needs no leader. */
async function keyedEnds(consumer: Consumer): Promise<EndOffset[]> {
  const { client, config, subscription } = Consumer.coreOf(consumer);
  await whenReadable(consumer);
  const states = [...subscription.states()];
  const own = states.filter((state) => mayHaveRecords(client, config, state));
  const empty = states
    .filter((state) => !own.includes(state))
    .map(({ partition, topic, topicId }) => ({ topic, topicId, partition, offset: 0 }));
  try {
    return [...(await queryEndOffsets(client, configForEnds(config), own)), ...empty];
  } catch (error) {
    subscription.update();
    throw error;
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
