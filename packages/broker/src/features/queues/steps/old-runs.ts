// Reads the runs at the start of a log of steps, whose first records are older than their `keepMs`.

import type { DecodedRecord, Offset, OffsetRange } from "@millrace/protocol";
import { type Clock, createTextDecoder, timeSlices } from "@millrace/runtime";
import type { PeerLog } from "../letters/peer-log.js";
import { factsOf, KEEP_MS_DEFAULT, type StepFacts } from "../letters/stored-run.js";

/** One pass decides on this many runs of a partition. */
export const RUNS_MAX = 200_000;
const SLICE_MS = 10;

export interface Run {
  readonly runId: string;
  readonly jobId: string;
  readonly firstOffset: Offset;
  /** The bytes of the old records before its first. */
  readonly bytesBefore: number;
  lastOffset: Offset;
  newestMs: number;
  keepMs: number | undefined;
  /** A worker has written to it, so its job is not delayed. */
  hasStarted: boolean;
  /** Only notes of children are left, which do not name its `keepMs`. It has passed, because their parent's records are gone. */
  isRemainder: boolean;
  /** Its last numbered record says that it has lost its steps. With "marked", that record lies behind the old ones. */
  loss: "old" | "marked" | undefined;
}

export interface OldRuns {
  /** The oldest first. */
  readonly runs: readonly Run[];
  /** The offset behind the old records, and their bytes. */
  readonly end: Offset;
  readonly bytes: number;
}

const decoder = createTextDecoder();

export const keepMsOf = ({ isRemainder, keepMs = KEEP_MS_DEFAULT }: Run): number =>
  isRemainder ? 0 : keepMs;

export const isYoung = (run: Run, nowMs: number): boolean =>
  !(keepMsOf(run) >= 0 && run.newestMs + keepMsOf(run) <= nowMs);

const sizeOf = ({ headers, key, value }: DecodedRecord): number =>
  headers.reduce(
    (sum, it) => sum + (it.value?.length ?? 0),
    (key?.length ?? 0) + (value?.length ?? 0),
  );

/** Yields the committed records within the ranges, and lets other work run in between. */
export async function* recordsIn(
  log: PeerLog,
  ranges: readonly OffsetRange[],
  clock: Clock,
): AsyncGenerator<DecodedRecord> {
  const nextSlice = timeSlices(clock, SLICE_MS);
  const spans = ranges
    .map(({ from, to }) => ({ from: Math.max(from, log.bounds.start), to }))
    .filter(({ from, to }) => from < to);
  for await (const { found } of log.read(spans)) {
    yield* found.map(({ record }) => record);
    await nextSlice();
  }
}

/** @param formerMs the run's time before this record, if that lies behind the old ones */
function noteLoss(run: Run, facts: StepFacts | undefined, formerMs: number | undefined): void {
  if (facts?.type === "lost") {
    run.loss = formerMs === undefined ? "old" : "marked";
    // The mark of an interrupted pass must not keep the steps that it stands for.
    run.newestMs = formerMs ?? run.newestMs;
  } else if (facts?.number !== undefined) {
    run.loss = undefined;
  }
}

/** The old records end at the first young one, or at one that is no step. Later ones can make a run young. */
export async function oldRunsIn(
  records: AsyncIterable<DecodedRecord>,
  nowMs: number,
): Promise<OldRuns> {
  const runs = new Map<string, Run>();
  let [end, bytes] = [0, 0];
  let isOld = true;
  for await (const record of records) {
    const runId = decoder.decode(record.key ?? undefined);
    const known = runs.get(runId);
    if (!isOld && known === undefined) {
      continue;
    }
    const facts = factsOf(record);
    const run = known ?? {
      runId,
      jobId: facts?.jobId ?? "",
      firstOffset: record.offset,
      bytesBefore: bytes,
      lastOffset: record.offset,
      newestMs: 0,
      keepMs: undefined,
      hasStarted: false,
      isRemainder: true,
      loss: undefined,
    };
    const formerMs = run.newestMs;
    run.lastOffset = record.offset;
    run.newestMs = Math.max(formerMs, record.timestamp);
    run.keepMs = facts?.keepMs ?? run.keepMs;
    run.hasStarted ||= facts?.number !== undefined;
    run.isRemainder &&= facts?.type === "child";
    isOld &&=
      facts !== undefined && !isYoung(run, nowMs) && (known !== undefined || runs.size < RUNS_MAX);
    noteLoss(run, facts, isOld ? undefined : formerMs);
    if (isOld) {
      runs.set(runId, run);
      [end, bytes] = [record.offset + 1, bytes + sizeOf(record)];
    } else if (runs.size === 0) {
      break;
    }
  }
  return { runs: [...runs.values()], end, bytes };
}
