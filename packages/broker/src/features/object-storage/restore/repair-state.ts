// A restore equals a power cut, except that the new cluster has new producer ids and no client
// returns. This appends the records that end what the old producers had begun.

import { CONSUMER_OFFSETS_TOPIC, readAll } from "@millrace/controller";
import {
  encodeGroupRecord,
  encodeTransactionRecord,
  MillraceError,
  RecordBatchBuilder,
  type RecordInput,
  transactionMarker,
} from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import type { AppendOutcome, Log } from "@millrace/storage";
import { CoordinatorState, type IsCommitted, isAmong } from "../../../cuts/coordinator-state.js";
import { partitionKey } from "../../../util/partition-map.js";
import type { RestoredCluster, RestoredLog } from "../../feature-state.js";
import { stepsOf } from "../../states.js";

export interface Repairs {
  /** The transactions that were open, counted once in each of their partitions. */
  readonly abortedTransactions: number;
  /** The groups' offsets that were beyond the end of a restored log. */
  readonly loweredOffsets: number;
}

type NewRecord = Omit<RecordInput, "timestamp">;
type Runtime = Pick<ServerRuntime, "clock" | "compute" | "random">;

/** @throws MillraceError the log's refusal */
export async function flushed(log: Log, outcome: AppendOutcome): Promise<void> {
  if (!outcome.ok) {
    const message = `cannot restore ${log.topic}-${log.partition}: ${outcome.message}`;
    throw new MillraceError(outcome.error, message);
  }
  await log.whenFlushed(outcome.lastOffset);
}

export async function repairState(
  restored: readonly RestoredLog[],
  runtime: Runtime,
): Promise<Repairs> {
  const logs = new Map(restored.map((it) => [partitionKey(it.log), it]));
  const partitionsOf = (topic: string): RestoredLog[] =>
    restored.filter(({ isInternal, log }) => isInternal && log.topic === topic);
  const shards = await Promise.all(partitionsOf(CONSUMER_OFFSETS_TOPIC).map(readShard));
  // A coordinator from another moment may mean another transaction of the same producer.
  const commits = shards.flatMap(({ shard, state }) => (shard.isAtCut ? state.commits : []));
  const isCommitted = isAmong(commits);
  let abortedTransactions = 0;
  for (const each of restored) {
    abortedTransactions += await endTransactions(each, isCommitted, runtime);
  }
  const cluster: RestoredCluster = {
    runtime,
    shards,
    isCommitted,
    report: { loweredOffsets: 0 },
    partitionsOf,
    logAt: (place) => logs.get(partitionKey(place)),
    append: (target, records) => append(target, records, runtime),
  };
  for (const steps of stepsOf("onRestore")) {
    await steps.repair(cluster);
  }
  for (const { shard, state } of shards) {
    await append(shard, forgottenProducers(state), runtime);
  }
  return { abortedTransactions, ...cluster.report };
}

async function readShard(shard: RestoredLog) {
  const state = new CoordinatorState();
  for await (const batches of readAll(shard.log, 0)) {
    state.apply(batches);
  }
  return { shard, state };
}

/** Writes the missing markers. Returns the number of aborted transactions. */
async function endTransactions(
  { isAtCut, leaderEpoch, log }: RestoredLog,
  isCommitted: IsCommitted,
  { clock, compute }: Runtime,
): Promise<number> {
  let aborted = 0;
  for (const [producerId, { producerEpoch }] of [...log.producers.transactions.open]) {
    const isCommit = isAtCut && isCommitted({ producerId, epoch: producerEpoch });
    const end = { isCommit, coordinatorEpoch: leaderEpoch, timestampMs: clock.nowMs() };
    const marker = transactionMarker({ ...end, producerId, producerEpoch }, compute);
    await flushed(log, log.append(marker, { leaderEpoch }));
    aborted += Number(!isCommit);
  }
  return aborted;
}

/** Returns the records that forget all transactional producers, none of which returns. */
const forgottenProducers = ({ pending, producerIds }: CoordinatorState): NewRecord[] => [
  ...Array.from(pending, (each) => encodeGroupRecord({ ...each, body: null })),
  ...Array.from(producerIds, (producerId) =>
    encodeTransactionRecord({ kind: "transaction", producerId, body: null }),
  ),
];

async function append(
  { leaderEpoch, log }: RestoredLog,
  records: readonly NewRecord[],
  { clock, compute }: Runtime,
): Promise<void> {
  const outcomes = records.map((record) => {
    const builder = new RecordBatchBuilder({ initialBytes: 256 });
    builder.append({ ...record, timestamp: clock.nowMs() });
    return flushed(log, log.append(builder.build({ compute }), { leaderEpoch }));
  });
  await Promise.all(outcomes);
}
