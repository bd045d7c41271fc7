// A restore equals a power cut, except that the new cluster has new producer ids and no client
// returns. This appends the records that end what the old producers had begun.

import { CONSUMER_OFFSETS_TOPIC, readAll } from "@millrace/controller";
import {
  encodeGroupRecord,
  encodeTransactionRecord,
  MillraceError,
  type Offset,
  RecordBatchBuilder,
  type RecordInput,
  transactionMarker,
} from "@millrace/protocol";
import { SCHEDULED_TOPIC } from "@millrace/protocol/internal";
import type { ServerRuntime } from "@millrace/runtime";
import type { AppendOutcome, Log } from "@millrace/storage";
import {
  CoordinatorState,
  type IsCommitted,
  isAmong,
  type OffsetRecord,
} from "../../../cuts/coordinator-state.js";
import { keyOf, type Place } from "../../../cuts/cut.js";
import { cutProgress } from "../../queues/cut-progress.js";
import { deliveredTombstones } from "../../scheduling/restored-schedule.js";

export interface RestoredLog {
  readonly log: Log;
  readonly leaderEpoch: number;
  readonly isInternal: boolean;
  /** The end of the records from the backup. */
  readonly endOffset: Offset;
  /** The log ends at the backup's cut, so it has all its records of a committed transaction. */
  readonly isAtCut: boolean;
}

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
  const logs = new Map(restored.map((it) => [keyOf(it.log), it]));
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
  let loweredOffsets = 0;
  for (const { shard, state } of shards) {
    const { lowered, records } = repairedShard(state, { isCommitted, logs });
    await append(shard, records, runtime);
    loweredOffsets += lowered;
  }
  for (const schedule of partitionsOf(SCHEDULED_TOPIC)) {
    const logOf = (place: Place): Log | undefined => logs.get(keyOf(place))?.log;
    await append(schedule, await deliveredTombstones(schedule.log, logOf, runtime), runtime);
  }
  return { abortedTransactions, loweredOffsets };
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

/** Returns the records that settle the groups' positions, and forget all transactional producers. */
function repairedShard(
  state: CoordinatorState,
  { isCommitted, logs }: { isCommitted: IsCommitted; logs: ReadonlyMap<string, RestoredLog> },
): { readonly records: NewRecord[]; readonly lowered: number } {
  const stored = new Set(state.offsets);
  const records: NewRecord[] = [];
  let lowered = 0;
  for (const position of state.positions(isCommitted)) {
    const body = withinLog(position.body, logs.get(keyOf(position)));
    if (body !== position.body || !stored.has(position)) {
      records.push(encodeGroupRecord({ ...position, body }));
    }
    lowered += Number(body !== null && body !== position.body);
  }
  for (const pending of state.pending) {
    records.push(encodeGroupRecord({ ...pending, body: null }));
  }
  for (const producerId of state.producerIds) {
    records.push(encodeTransactionRecord({ kind: "transaction", producerId, body: null }));
  }
  return { records, lowered };
}

/** New records get the offsets beyond the log's end, so a position must say nothing about those. */
function withinLog(
  position: OffsetRecord["body"],
  target: RestoredLog | undefined,
): OffsetRecord["body"] | null {
  if (target === undefined) {
    return null;
  }
  const cut = cutProgress(position, target.endOffset);
  return cut.offset < position.offset ? { ...cut, leaderEpoch: -1 } : cut;
}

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
