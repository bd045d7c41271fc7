// Offsets by timestamp, and the ends of a log, as consumers see them.

import {
  BY_OFFSET_TIMESTAMP,
  EARLIEST_TIMESTAMP,
  errorCode,
  LATEST_TIMESTAMP,
  MAX_TIMESTAMP,
  MillraceError,
  OFFSET_LOOKUPS_MAX,
  type RequestOf,
  type ResponseOf,
  type WireErrorName,
} from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import type { LeaderStandings } from "../../fitness/leader-check.js";
import { futureTimestampOf } from "../../history/witnessed-end.js";
import { COMMITTED, type Isolation, type Partition } from "../../partitions/partition.js";
import type { Call } from "../../requests/operation.js";
import { wireErrorOf } from "../../util/wire-error.js";
import type { NativeOperation } from "../base/handler.js";
import { firstRecordFrom } from "./first-record.js";

type Services = Needs<"leaderCheck" | "partitions" | "runtime">;

type Wanted = RequestOf<"listOffsets">["partitions"][number];
type Listed = ResponseOf<"listOffsets">["partitions"][number];

export const listOffsets: NativeOperation<"listOffsets", Services & Needs<"extensions">> = {
  authorize: { topic: "describe" },
  audit: "none",
  quota: "time",
  async handle(broker, request, call) {
    const lookups = request.partitions.filter(isLookup).length;
    if (lookups > OFFSET_LOOKUPS_MAX) {
      throw new MillraceError(
        "INVALID_REQUEST",
        `${lookups} look-ups by timestamp; one request may have ${OFFSET_LOOKUPS_MAX}`,
      );
    }
    // One request at a time of each connection: more of them would only take the disk from others.
    const latest = request.isReadEnd ? readEnd : visibleEnd;
    const work = (): Promise<Listed[]> => listAll(broker, { ...request, latest }, call);
    const partitions = await (lookups > 0 ? call.caller.inTurn(work) : work());
    const open = request.isReadEnd ? partitions.flatMap((it) => openTransactionIn(broker, it)) : [];
    return { body: { partitions, ...(open.length > 0 && { openTransactions: open }) } };
  },
};

const isLookup = ({ timestamp }: Wanted): boolean =>
  timestamp !== LATEST_TIMESTAMP && timestamp !== EARLIEST_TIMESTAMP;

/** A search by time depends on it too, because it may find no record. */
const dependsOnEnd = ({ timestamp }: Wanted): boolean => timestamp !== EARLIEST_TIMESTAMP;

/** Returns the offset that "latest" stands for. */
type Latest = (partition: Partition, isolation: Isolation) => number;

/** Native readers get no markers, so their end lies behind the last record that they can see. */
const visibleEnd: Latest = (partition, isolation) => {
  const end = partition.readableEnd(isolation);
  const visible = Math.min(end, partition.log.producers.transactions.visibleEnd);
  return isolation === COMMITTED ? Math.max(visible, partition.logStartOffset) : end;
};

/** Acknowledged records may lie behind an open transaction, so a read to the end must get past it. */
const readEnd: Latest = (partition) =>
  partition.lastStableOffset < partition.highWatermark
    ? partition.highWatermark
    : visibleEnd(partition, COMMITTED);

function openTransactionIn(
  { extensions, partitions }: Needs<"extensions" | "partitions">,
  { errorCode, partition, topicId }: Listed,
): NonNullable<ResponseOf<"listOffsets">["openTransactions"]> {
  const hosted = errorCode === 0 ? partitions.hosted(topicId, partition) : undefined;
  const [oldest] = hosted?.log.producers.transactions.open ?? [];
  if (hosted === undefined || oldest === undefined) {
    return [];
  }
  const [producerId, { firstOffset, sinceMs }] = oldest;
  const mirrorProblem = extensions.mirrorProblemOf?.(hosted, sinceMs) ?? null;
  return [{ topicId, partition, producerId, firstOffset, mirrorProblem }];
}

interface OffsetsQuery extends RequestOf<"listOffsets"> {
  readonly latest: Latest;
  /** Further negative timestamps, each with the offset that it stands for. */
  readonly sentinels?: ReadonlyMap<number, (partition: Partition) => number>;
}

/** Looks up one partition after the other; other connections get their turns in between. */
export async function listAll(
  broker: Services,
  question: OffsetsQuery,
  { access, caller }: Call,
): Promise<Listed[]> {
  const standingOf = await broker.leaderCheck.confirm(question.partitions.filter(dependsOnEnd));
  const partitions: Listed[] = [];
  const steps = caller.steps();
  for (const wanted of question.partitions) {
    const forbidden = access.topicProblem(wanted.topicId);
    partitions.push(
      forbidden === undefined
        ? await list(broker, wanted, question, standingOf)
        : failed(wanted, forbidden),
    );
    await steps.next();
  }
  return partitions;
}

async function list(
  broker: Services,
  wanted: Wanted,
  question: OffsetsQuery,
  standingOf: LeaderStandings,
): Promise<Listed> {
  const lookup = broker.partitions.find(wanted.topicId, wanted.partition);
  if (!lookup.ok) {
    return refuse(wanted, lookup.error, null);
  }
  const { partition } = lookup;
  const epochProblem = partition.epochProblem(wanted.currentLeaderEpoch);
  if (epochProblem !== undefined) {
    return refuse(wanted, epochProblem, null);
  }
  const standing = dependsOnEnd(wanted) ? standingOf(partition) : "confirmed";
  if (standing === "replaced") {
    return refuse(wanted, "NOT_LEADER_OR_FOLLOWER", "another broker has taken over the partition");
  }
  try {
    const { fromOffset, timestamp } = wanted;
    const found =
      timestamp === BY_OFFSET_TIMESTAMP && fromOffset !== undefined
        ? ((await firstRecordFrom(partition, fromOffset, broker.runtime.compute)) ?? none)
        : await find(partition, timestamp, question);
    const futureTimestamp = futureTimestampOf(partition, broker.runtime.clock.nowMs());
    return found === "unknown"
      ? refuse(wanted, "INVALID_REQUEST", `timestamp ${wanted.timestamp} has no meaning`)
      : {
          topicId: wanted.topicId,
          partition: wanted.partition,
          errorCode: 0,
          errorMessage: null,
          ...found,
          ...(futureTimestamp !== undefined && { futureTimestamp }),
          ...(standing === "unconfirmed" && { isUnconfirmed: true }),
          leaderEpoch:
            wanted.timestamp === LATEST_TIMESTAMP
              ? partition.leaderEpoch
              : epochAt(partition, found.offset),
        };
  } catch (error) {
    return failed(wanted, error);
  }
}

/**
 * Returns the leader epoch of the record at `offset`; at the log's end, that of the next record.
 */
function epochAt({ leaderEpoch, wholeLog }: Partition, offset: number): number {
  return offset >= wholeLog.logEndOffset ? leaderEpoch : wholeLog.epochAt(offset);
}

function failed(wanted: Wanted, error: unknown): Listed {
  const { error: name, message } = wireErrorOf(error);
  return refuse(wanted, name, message);
}

interface Found {
  readonly offset: number;
  readonly timestamp: number;
}

const none: Found = { offset: -1, timestamp: -1 };

async function find(
  partition: Partition,
  timestamp: number,
  { isolationLevel: isolation, latest, sentinels }: OffsetsQuery,
): Promise<Found | "unknown"> {
  if (timestamp === LATEST_TIMESTAMP) {
    if (partition.leader?.isCaughtUp === false) {
      throw new MillraceError(
        "OFFSET_NOT_AVAILABLE",
        "the new leader does not know yet how far the earlier one was",
      );
    }
    return { offset: latest(partition, isolation), timestamp: -1 };
  }
  if (timestamp === EARLIEST_TIMESTAMP) {
    return { offset: partition.logStartOffset, timestamp: -1 };
  }
  if (timestamp < 0 && timestamp !== MAX_TIMESTAMP) {
    const offset = sentinels?.get(timestamp)?.(partition);
    return offset === undefined ? "unknown" : { offset, timestamp: -1 };
  }
  const found =
    timestamp === MAX_TIMESTAMP
      ? await partition.wholeLog.maxTimestampOffset()
      : await partition.wholeLog.offsetForTimestamp(timestamp);
  return found === undefined || found.offset >= partition.readableEnd(isolation) ? none : found;
}

function refuse(wanted: Wanted, error: WireErrorName, errorMessage: string | null): Listed {
  return {
    topicId: wanted.topicId,
    partition: wanted.partition,
    errorCode: errorCode(error),
    timestamp: -1,
    offset: -1,
    leaderEpoch: -1,
    errorMessage,
  };
}
