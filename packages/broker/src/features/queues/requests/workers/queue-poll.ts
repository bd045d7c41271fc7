// The long poll of a queue's member, in both protocols: locks records of its partitions in turn,
// and waits while there are none.

import { ensureDownload } from "../../../../partitions/ensure-download.js";
import type { Call } from "../../../../requests/operation.js";
import { type PartitionName, partitionKey } from "../../../../util/partition-map.js";
import type { TakeLimits } from "../../delivery/queue-delivery.js";
import type { QueuePartition } from "../../delivery/queue-partition.js";
import type { AcquiredRange } from "../../delivery/taken-records.js";
import type { QueueHolder } from "../../jobs/queue-holder.js";
import { lengthOf } from "../../jobs/queue-window.js";
import type { QueueBroker } from "../../services.js";
import type { PartitionRanks } from "./partition-ranks.js";

export interface QueuePoll extends TakeLimits {
  readonly holder: QueueHolder;
  readonly partitionNames: readonly PartitionName[];
  readonly maxWaitMs: number;
  /** The member repeats a fetch that ends early without records. */
  readonly asksAgain?: boolean | undefined;
  readonly ranks?: PartitionRanks | undefined;
  /** For a member that claims its locks: the partitions in which it may have running jobs. */
  readonly holdsIn?: readonly PartitionName[] | undefined;
}

/** A partition with records or with an error. */
export interface PolledPartition extends PartitionName {
  readonly error?: unknown;
  readonly acquired: readonly AcquiredRange[];
  readonly batches: readonly Uint8Array[];
}

/** The approximate memory of one partition of a waiting request. */
export const PARTITION_NAME_BYTES = 128;
/**
 * Two kinds of wait must not last. One for a suspect leaves out the other partitions. A tiered job
 * that becomes due ends no wait while the block cache is full, because only a fetch may displace a block.
 */
const SHORT_WAIT_MS = 500;
/** An older fetch does not show that its worker can begin a job now. */
const FRESH_MS = 500;

/** Returns the queue, if the caller may read its topic. See `Queues.attach`. */
export function attachQueue(
  broker: QueueBroker,
  holder: QueueHolder,
  partitionName: PartitionName,
  { access }: Call,
): QueuePartition | Promise<QueuePartition> {
  const forbidden = access.topicProblem(partitionName.topicId);
  if (forbidden !== undefined) {
    throw forbidden;
  }
  return broker.queues.attach(holder, partitionName);
}

export async function pollQueues(
  broker: QueueBroker,
  poll: QueuePoll,
  call: Call,
): Promise<PolledPartition[]> {
  broker.queues.activeFetches += 1;
  try {
    return await takeOrWait(broker, poll, call);
  } finally {
    broker.queues.activeFetches -= 1;
    // A fetch that was woken and then failed must not take the wake-up with it.
    for (const partitionName of poll.partitionNames) {
      broker.queues.findAt(poll.holder.groupId, partitionName)?.wake();
    }
  }
}

async function takeOrWait(
  broker: QueueBroker,
  poll: QueuePoll,
  call: Call,
): Promise<PolledPartition[]> {
  const { clock } = broker.runtime;
  const { holder } = poll;
  holder.endFetch();
  const { fetchCount } = holder;
  const askedAtMs = clock.monotonicMs();
  let deadlineMs = askedAtMs + poll.maxWaitMs;
  const limits = takeLimits(broker, poll, call);
  const { maxRecords } = limits;
  const freshUntilMs = askedAtMs + freshMs(poll);
  for (;;) {
    const { failed, queues } = await attachAll(broker, poll, call);
    hearClaims(poll, queues);
    const rotated = inTurn(queues, fetchCount);
    const ordered = poll.ranks?.sort(rotated) ?? rotated;
    // A suspect comes alone, so it would starve behind the records of other partitions.
    const withSuspect = ordered.find((queue) => queue.delivery?.hasSuspectFor(holder));
    const chosen = withSuspect === undefined ? ordered : [withSuspect];
    const taken = await call.caller.inTurn(() => takeAllowed(broker, chosen, holder, limits));
    wakeNext(holder, queues);
    if (withSuspect !== undefined || queues.some(hasTieredJobs)) {
      deadlineMs = Math.min(deadlineMs, clock.monotonicMs() + SHORT_WAIT_MS);
    }
    ensureDownload(ordered.flatMap((queue) => queue.delivery?.remotePosition ?? []));
    const waitMs = Math.ceil(deadlineMs - clock.monotonicMs());
    const isOver = waitMs <= 0 || maxRecords === 0 || holder.fetchCount !== fetchCount;
    if (taken.length > 0 || failed.length > 0 || isOver) {
      return [...taken, ...failed];
    }
    call.releaseRequest(poll.partitionNames.length * PARTITION_NAME_BYTES);
    const isWoken = await waitForWork(broker, { holder, queues: chosen, waitMs }, call);
    call.startedAtMs = clock.monotonicMs();
    if (!isWoken) {
      return [];
    }
    if (clock.monotonicMs() > freshUntilMs) {
      return invite(holder, chosen, maxRecords);
    }
    if (poll.holdsIn?.length && queues.some(({ window }) => window === undefined)) {
      // The reopened queue waits for claims, and only a new fetch says which jobs still run.
      deadlineMs = clock.monotonicMs();
    }
    authorizeAgain(holder, call);
  }
}

function wakeNext(holder: QueueHolder, queues: readonly QueuePartition[]): void {
  for (const queue of queues) {
    queue.invitations.end(holder);
    queue.wake();
  }
}

/** Ends a fetch without records, and lets the jobs wait for its member's next one. */
function invite(holder: QueueHolder, queues: readonly QueuePartition[], jobCount: number): [] {
  for (const queue of queues.filter((it) => it.hasWorkFor(holder))) {
    queue.invitations.add(holder, jobCount);
  }
  return [];
}

function takeLimits({ config, quotas }: QueueBroker, poll: QueuePoll, call: Call): TakeLimits {
  const maxRecords = call.mayRead === false || poll.maxBytes <= 0 ? 0 : poll.maxRecords;
  const maxBytes = Math.min(
    poll.maxBytes,
    config["fetch.max.bytes"],
    quotas.maxAnswerBytes(call.caller),
  );
  return { maxRecords, maxBytes, isExact: poll.isExact };
}

const freshMs = ({ asksAgain }: QueuePoll): number =>
  asksAgain === true ? FRESH_MS : Number.POSITIVE_INFINITY;

const hasTieredJobs = ({ partition, window }: QueuePartition): boolean =>
  window !== undefined &&
  partition.wholeLog.isRemote(Math.max(window.start, partition.logStartOffset));

function authorizeAgain({ groupId }: QueueHolder, { access }: Call): void {
  access.refresh();
  const forbidden = access.problem("group", groupId);
  if (forbidden !== undefined) {
    throw forbidden;
  }
}

/** A member has nothing to claim in the partitions in which it holds no job. */
function hearClaims({ holder, holdsIn }: QueuePoll, queues: readonly QueuePartition[]): void {
  const awaiting = holdsIn === undefined ? [] : queues.filter(({ awaitsClaims }) => awaitsClaims);
  if (awaiting.length > 0) {
    const busy = new Set(holdsIn?.map(partitionKey));
    for (const queue of awaiting.filter(({ partition }) => !busy.has(partitionKey(partition)))) {
      queue.hasClaimed(holder);
    }
  }
}

/** Each fetch begins with another partition, so that none of them starves. */
function inTurn(queues: readonly QueuePartition[], fetchCount: number): QueuePartition[] {
  const gate = queues[0]?.gate;
  if (gate?.isLimited === true) {
    // Most fetches get no permit, so their count says nothing about whose turn it is.
    return gate.inTurn(queues);
  }
  const turn = fetchCount % Math.max(1, queues.length);
  return [...queues.slice(turn), ...queues.slice(0, turn)];
}

const refusal = ({ partition, topicId }: PartitionName, error: unknown): PolledPartition => ({
  topicId,
  partition,
  error,
  acquired: [],
  batches: [],
});

async function attachAll(broker: QueueBroker, { holder, partitionNames }: QueuePoll, call: Call) {
  const queues: QueuePartition[] = [];
  const failed: PolledPartition[] = [];
  const loading: Promise<unknown>[] = [];
  for (const partitionName of partitionNames) {
    const fail = (error: unknown): unknown => failed.push(refusal(partitionName, error));
    try {
      const queue = attachQueue(broker, holder, partitionName, call);
      if (queue instanceof Promise) {
        loading.push(queue.then((loaded) => queues.push(loaded), fail));
      } else {
        queues.push(queue);
      }
    } catch (error) {
      fail(error);
    }
  }
  await Promise.all(loading);
  return { queues, failed };
}

/** Takes as many records as the group's pause and rate limit allow. */
async function takeAllowed(
  broker: QueueBroker,
  queues: readonly QueuePartition[],
  holder: QueueHolder,
  limits: TakeLimits,
): Promise<PolledPartition[]> {
  // All open queues of a group have the same gate.
  const gate = queues.find(({ window }) => window !== undefined)?.gate;
  if (gate?.isOpen !== true) {
    return [];
  }
  if (!gate.isLimited) {
    return await takeAll(broker, queues, holder, limits);
  }
  const work = queues.reduce((sum, queue) => sum + (queue.delivery?.workFor(holder) ?? 0), 0);
  const wanted = Math.min(work, limits.maxRecords);
  let polled: PolledPartition[] = [];
  if (wanted > 0) {
    await gate.withPermits(wanted, async (maxRecords) => {
      polled = await takeAll(broker, queues, holder, { ...limits, maxRecords, isExact: true });
      const ranges = polled.flatMap(({ acquired }) => acquired);
      return ranges.reduce((sum, range) => sum + lengthOf(range), 0);
    });
  }
  return polled;
}

async function takeAll(
  { runtime }: QueueBroker,
  queues: readonly QueuePartition[],
  holder: QueueHolder,
  limits: TakeLimits,
): Promise<PolledPartition[]> {
  const polled: PolledPartition[] = [];
  let { maxBytes, maxRecords } = limits;
  for (const queue of queues) {
    if (maxRecords > 0 && maxBytes > 0 && queue.delivery?.hasWorkFor(holder)) {
      const { partition, topicId, traffic } = queue.partition;
      try {
        const isFirst = maxRecords === limits.maxRecords;
        const taken = await queue.delivery.take(holder, {
          ...limits,
          maxRecords,
          maxBytes,
          isFirst,
        });
        if (taken.recordCount > 0) {
          const batches = taken.batches(runtime.compute);
          polled.push({ topicId, partition, acquired: taken.acquired, batches });
          queue.gate.served(queue);
          traffic.fetched(taken.sizeBytes);
          maxRecords -= taken.recordCount;
          // The uncompressed size bounds the broker's memory.
          maxBytes -= Math.max(taken.responseBytes, taken.sizeBytes);
        }
      } catch (error) {
        polled.push(refusal(queue.partition, error));
      }
    }
  }
  return polled;
}

/** Resolves to true if a queue has work or has closed, and to false if the wait ended otherwise. */
async function waitForWork(
  { parkedFetches, queues: all }: QueueBroker,
  wait: { holder: QueueHolder; queues: readonly QueuePartition[]; waitMs: number },
  { caller }: Call,
): Promise<boolean> {
  const { holder, queues, waitMs } = wait;
  let isWoken = false;
  let wake = (): void => {};
  const isReady = (queue: QueuePartition): boolean =>
    queue.window === undefined || (queue.gate.isOpen && queue.hasWorkFor(holder));
  const isMissed = (queue: QueuePartition): boolean =>
    isReady(queue) && queue.invitations.jobCount === 0;
  const parked = parkedFetches.park({
    watched: [],
    isolation: 0,
    minBytes: 1,
    maxWaitMs: waitMs,
    findWork: () => (all.activeFetches === 0 ? queues.find(isMissed)?.partition : undefined),
    onCancel(end) {
      all.activeFetches -= 1;
      wake = () => {
        isWoken = true;
        end();
      };
      holder.endWait = end;
      caller.waits.add(end);
      for (const { waiters } of queues) {
        waiters.set(wake, holder);
      }
      return () => {
        all.activeFetches += 1;
        holder.endWait = undefined;
        caller.waits.delete(end);
        for (const { waiters } of queues) {
          waiters.delete(wake);
        }
      };
    },
  });
  // Work may have arrived while another partition was being read.
  if (queues.some(isReady)) {
    wake();
  }
  await parked;
  return isWoken;
}
