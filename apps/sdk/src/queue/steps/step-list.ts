// Shows a run to people: its steps in the order of their first records. Pure.

import { childIdPrefix } from "./children.js";
import type { NamedCall, RunHistory } from "./history.js";
import type { JobStep } from "./step-types.js";
import { decodeValue } from "./values.js";

function stateOf({ done, kind, tries }: NamedCall, isRetried: boolean): JobStep["state"] {
  const failed = tries.at(-1);
  if (done !== undefined) {
    return done.isTimeout ? "timed out" : "done";
  }
  if (failed !== undefined && failed.untilMs === undefined && !isRetried) {
    return "failed";
  }
  return kind === "step" ? "retrying" : "waiting";
}

function stepOf(runId: string, history: RunHistory, name: string, call: NamedCall): JobStep {
  const { begun, children, done, kind, tries } = call;
  const failed = tries.at(-1);
  const state = stateOf(call, (children?.added.number ?? -1) > (failed?.number ?? -1));
  const startedAt = tries[0]?.startedAt ?? done?.startedAt ?? children?.added.atMs ?? begun?.atMs;
  const finishedAt = (done ?? (state === "failed" ? failed : undefined))?.atMs;
  const value = (kind === "waitFor" ? history.noteFor(name) : done)?.value;
  return {
    name,
    kind,
    state,
    ...(kind === "step" && { tries: tries.length + (done ? 1 : 0) }),
    ...(startedAt !== undefined && { startedAt }),
    ...(finishedAt !== undefined && { finishedAt }),
    ...(failed && !done && { error: failed.error }),
    ...(value && { value: decodeValue(value) }),
    ...(children && {
      children: {
        queue: children.added.queue,
        idPrefix: childIdPrefix(runId, name),
        count: children.added.count,
        done: children.results.size,
        failed: children.errors.size,
      },
    }),
  };
}

export function stepListOf(runId: string, history: RunHistory): JobStep[] {
  const early = [...history.notes].filter(([name]) => !history.calls.has(name));
  return [
    ...Array.from(history.calls, ([name, call]) => stepOf(runId, history, name, call)),
    ...early.map(
      ([name, { value }]): JobStep => ({
        name,
        kind: "waitFor",
        state: "notified",
        ...(value && { value: decodeValue(value) }),
      }),
    ),
  ];
}
