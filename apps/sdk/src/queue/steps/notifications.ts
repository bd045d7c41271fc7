// Stores a notification, and tells whether its job can get that value.

import { type JobStatus, runOfJob } from "@millrace/client-admin";
import { underSignal } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import { hasCode } from "../error-codes.js";
import type { RunHistory } from "./history.js";
import type { QueueRuns } from "./queue-runs.js";
import { RUN_BYTES_MAX, RUN_ENTRIES_MAX, VALUE_BYTES_MAX } from "./run-log.js";

export interface Notification {
  readonly name: string;
  readonly value: Uint8Array | null;
  /** The time of an outbox's call, which counts in place of the stored one. */
  readonly calledAt?: number;
}

/** The room that a notification leaves for the job's own steps, unless the job waits for it. */
const RESERVE = { entries: 100, bytes: VALUE_BYTES_MAX };
/** Smaller values cannot fill half a run by arriving together, so they need not wait for each other. */
const SMALL_BYTES_MAX = 8_192;

const TIMED_OUT = "its wait has timed out";

const isEqual = (one: Uint8Array | null, other: Uint8Array | null): boolean =>
  one?.length === other?.length && (one ?? []).every((byte, at) => byte === other?.[at]);

/** Returns why the job cannot get this value, if the name has a stored notification. */
function refusalOfRepeat(history: RunHistory, { name, value }: Notification): string | undefined {
  const stored = history.noteFor(name);
  if (stored === undefined) {
    return TIMED_OUT;
  }
  return isEqual(stored.value, value) ? undefined : "it has another value of this name";
}

function refusalOfFirst(
  history: RunHistory,
  { name, value }: Notification,
  nowMs: number,
): string | undefined {
  const { begun, done, kind = "waitFor" } = history.calls.get(name) ?? {};
  if (kind !== "waitFor") {
    return `it has used this name for a call of ${kind}`;
  }
  if (done !== undefined || (begun?.untilMs ?? nowMs) < nowMs) {
    return TIMED_OUT;
  }
  // The end of its wait is an entry too.
  const room = begun ? { entries: 1, bytes: 0 } : RESERVE;
  const isFull =
    history.entryCount + 1 + room.entries > RUN_ENTRIES_MAX ||
    history.bytes + (value?.length ?? 0) + room.bytes > RUN_BYTES_MAX;
  return isFull ? "its steps and notifications have reached their limit" : undefined;
}

const isFarFromLimit = ({ bytes, entryCount }: RunHistory, { value }: Notification): boolean =>
  (value?.length ?? 0) <= SMALL_BYTES_MAX &&
  2 * bytes < RUN_BYTES_MAX &&
  2 * entryCount < RUN_ENTRIES_MAX;

/**
 * Resolves to why the job cannot get the value, or to undefined if it can. The note comes before the wake
 * job, and its stored time counts, however late a worker is.
 */
export async function notify(
  runs: QueueRuns,
  status: JobStatus,
  note: Notification,
  {
    keepMs,
    signal,
  }: { readonly keepMs?: number | undefined; readonly signal?: AbortSignalLike | undefined } = {},
): Promise<string | undefined> {
  const runId = runOfJob(status);
  const ended = `its state is ${status.state}`;
  if (runId === undefined || status.state === "removed" || status.state === "unknown") {
    return ended;
  }
  const read = (): ReturnType<QueueRuns["follow"]> => underSignal(runs.follow(runId), signal);
  let { history, version = "any" } = await read();
  if (status.state === "done") {
    // The repeat of a call whose response was lost may come after the job's end.
    const hasGot = history.calls.get(note.name)?.done && !refusalOfRepeat(history, note);
    return hasGot ? undefined : ended;
  }
  for (
    let noteCount = -1;
    !history.notes.has(note.name);
    { history, version = "any" } = await read()
  ) {
    const refusal = refusalOfFirst(history, note, note.calledAt ?? runs.nowMs());
    if (refusal !== undefined) {
      return refusal;
    }
    // Only other notes can take the room. A busy worker must not keep this one out.
    const expect =
      noteCount === history.noteCount || isFarFromLimit(history, note) ? "any" : version;
    noteCount = history.noteCount;
    const facts = { jobId: status.jobId, keepMs };
    await runs
      .note(runId, facts, { type: "note", ...note }, { expect, signal })
      .catch((error: unknown) => hasCode(error, "VERSION_CONFLICT") || Promise.reject(error));
  }
  const refusal = refusalOfRepeat(history, note);
  if (refusal === undefined) {
    await runs.wake(runId, { key: status.key, signal });
  }
  return refusal;
}
