// Reads the runs at the start of a log of steps, whose first records are older than their `keepMs`.

import {
  type DecodedRecord,
  isStepVersion,
  type Offset,
  originOfRun,
  STEP_HEADER,
} from "@millrace/protocol";
import { type Clock, createTextDecoder, timeSlices } from "@millrace/runtime";
import type { PeerLog } from "../letters/peer-log.js";

const KEEP_MS_DEFAULT = 86_400_000;
/** One pass decides on this many runs of a partition. */
export const RUNS_MAX = 200_000;
const SLICE_MS = 10;

export interface Run {
  readonly jobId: string;
  readonly firstOffset: Offset;
  /** The bytes of the old records before its first. */
  readonly bytesBefore: number;
  newestMs: number;
  keepMs: number | undefined;
  /** A worker has written to it, so its job is not delayed. */
  hasStarted: boolean;
  /** Only notes of children are left, which do not name its `keepMs`. It has passed, because their parent's records are gone. */
  isRemainder: boolean;
}

export interface OldRuns {
  /** By the generated id with which their name begins, the oldest first. */
  readonly runs: ReadonlyMap<string, Run>;
  /** The offset behind the old records, and their bytes. */
  readonly end: Offset;
  readonly bytes: number;
}

const decoder = createTextDecoder();

function factsOf({
  headers,
}: DecodedRecord): { jobId: string; keepMs?: number; number?: number; type?: string } | undefined {
  try {
    const facts = JSON.parse(
      decoder.decode(headers.findLast(({ key }) => key === STEP_HEADER)?.value ?? undefined),
    );
    return isStepVersion(facts.version) && typeof facts.jobId === "string" ? facts : undefined;
  } catch {
    return undefined;
  }
}

export const keepMsOf = ({ isRemainder, keepMs = KEEP_MS_DEFAULT }: Run): number =>
  isRemainder ? 0 : keepMs;

export const isYoung = (run: Run, nowMs: number): boolean =>
  !(keepMsOf(run) >= 0 && run.newestMs + keepMsOf(run) <= nowMs);

const sizeOf = ({ headers, key, value }: DecodedRecord): number =>
  headers.reduce(
    (sum, it) => sum + (it.value?.length ?? 0),
    (key?.length ?? 0) + (value?.length ?? 0),
  );

/** Yields the committed records from an offset on, and lets other work run in between. */
export async function* recordsFrom(
  log: PeerLog,
  offset: Offset,
  clock: Clock,
): AsyncGenerator<DecodedRecord> {
  const nextSlice = timeSlices(clock, SLICE_MS);
  const span = { from: Math.max(offset, log.bounds.start), to: log.bounds.end };
  for await (const { found } of log.read(span.from < span.to ? [span] : [])) {
    yield* found.map(({ record }) => record);
    await nextSlice();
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
    const id = originOfRun(decoder.decode(record.key ?? undefined));
    const known = runs.get(id);
    if (!isOld && known === undefined) {
      continue;
    }
    const facts = factsOf(record);
    const run = known ?? {
      jobId: facts?.jobId ?? "",
      firstOffset: record.offset,
      bytesBefore: bytes,
      newestMs: 0,
      keepMs: undefined,
      hasStarted: false,
      isRemainder: true,
    };
    run.newestMs = Math.max(run.newestMs, record.timestamp);
    run.keepMs = facts?.keepMs ?? run.keepMs;
    run.hasStarted ||= facts?.number !== undefined;
    run.isRemainder &&= facts?.type === "child";
    isOld &&=
      facts !== undefined && !isYoung(run, nowMs) && (known !== undefined || runs.size < RUNS_MAX);
    if (isOld) {
      runs.set(id, run);
      [end, bytes] = [record.offset + 1, bytes + sizeOf(record)];
    } else if (runs.size === 0) {
      break;
    }
  }
  return { runs, end, bytes };
}
