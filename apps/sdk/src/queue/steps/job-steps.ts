// Gives a handler's job its steps, and runs the handler as a delivery.

import type { HeldJob, RecordContext } from "@millrace/client-consumer";
import {
  duration,
  integerFrom,
  onAbort,
  optional,
  readArgument,
  readOptions,
  refusal,
  rule,
} from "@millrace/client-core";
import {
  asJobToken,
  firstRecordIn,
  JOB_TOKEN_HEADER,
  jobIdAt,
  originOf,
  REPLAY_FROM_HEADER,
  reasonOf,
  runIdOf,
} from "@millrace/protocol";
import type { AbortControllerLike } from "@millrace/runtime";
import { passed, refuseUnknown } from "../queue-definition.js";
import { type Call, Step, Wait } from "./calls.js";
import type { ChildCall } from "./child-jobs.js";
import { CHILDREN_MAX, type ChildHost, type ChildJobs, Children } from "./children.js";
import { Delivery, type DeliveryHost, POSTPONEMENT_MS_MAX } from "./delivery.js";
import type { RunHistory } from "./history.js";
import type { QueueRuns } from "./queue-runs.js";
import { failure, RunLog } from "./run-log.js";
import type { ChildOptions, JobSteps, StepContext, StepKind } from "./step-types.js";
import { stepsNoteOf } from "./steps-note.js";
import { stepName } from "./values.js";

/** The clocks of a worker and its broker may differ by this much. */
const SKEW_MS = 1_000;

const aFunction = rule<(context: StepContext) => unknown>(
  "a function",
  (it) => typeof it === "function",
);
const wholeMs = integerFrom(0, 2 ** 50);
/** A handler that waits until a time computes a negative length in the delivery after that time. */
const waitLength = duration((ms, name) =>
  wholeMs(Number.isFinite(ms) ? Math.max(0, Math.ceil(ms as number)) : ms, name),
);
const childOptions = { key: passed, priority: passed };
const aList = rule<readonly unknown[]>("a list", Array.isArray);

function itemsOf(given: unknown): unknown[] {
  const items = readArgument(given, "items", aList);
  if (items.length > CHILDREN_MAX) {
    throw refusal(
      `items: expected up to ${CHILDREN_MAX} items, got ${items.length}; split them among several calls`,
    );
  }
  return [...items];
}

function withoutSteps(): never {
  throw refusal(
    "step, sleep, waitFor and children need a queue of defineQueue(name, { steps: true })",
  );
}

/** The calls of a job in a queue without `steps`. */
export const noSteps: JobSteps = {
  step: withoutSteps,
  sleep: withoutSteps,
  waitFor: withoutSteps,
  children: withoutSteps,
};

/** A promise whose work begins when it is first awaited. */
function lazy<T>(begin: () => Promise<T>): Promise<T> {
  let begun: Promise<T> | undefined;
  const promise = (): Promise<T> => {
    begun ??= begin();
    return begun;
  };
  return {
    // biome-ignore lint/suspicious/noThenProperty: it is a promise.
    then: (...handlers) => promise().then(...handlers),
    catch: (handler) => promise().catch(handler),
    finally: (handler) => promise().finally(handler),
    [Symbol.toStringTag]: "Promise",
  };
}

/** Returns up to which time the backoffs are over. `retryNow` ends all of them, and no note or deadline ends any. */
function hurriedUntilMs({ last, needsWaking, waits }: RunHistory, nowMs: number): number {
  const due = waits.filter(({ untilMs }) => untilMs !== null && untilMs < nowMs + SKEW_MS);
  const isHurried =
    waits.length > 0 &&
    !needsWaking &&
    due.every(({ kind }) => kind === "step") &&
    nowMs + SKEW_MS < (last?.atMs ?? 0) + POSTPONEMENT_MS_MAX;
  return isHurried
    ? due.reduce((least, it) => Math.min(least, it.untilMs ?? least), Number.POSITIVE_INFINITY)
    : 0;
}

type Host = ChildHost & DeliveryHost & { hurriedUntilMs: number; isInStep: boolean };

export interface StepOptions {
  readonly runs: QueueRuns;
  readonly keepMs: number | undefined;
  childJobs(queue: unknown, call: ChildCall): ChildJobs;
}

export function runWithSteps(
  { childJobs, keepMs, runs }: StepOptions,
  {
    context,
    held,
    job,
  }: {
    readonly held: HeldJob;
    readonly job: { readonly jobId: string };
    readonly context: RecordContext;
  },
  handler: () => unknown,
): Promise<unknown> {
  const { record } = held;
  const { jobId } = job;
  const { topic } = record;
  const token = asJobToken(record.header(JOB_TOKEN_HEADER));
  const runId = runIdOf({
    topic,
    jobId,
    token,
    first: firstRecordIn(record.headers, topic) ?? record,
  });
  const { clock, nowMs } = runs;
  const place = jobIdAt(record);
  const log = new RunLog(runs.keyOf(runId), { jobId, keepMs, place, nowMs });
  const controllers: AbortControllerLike[] = [];
  const host: Host = {
    runId,
    origin: originOf(record),
    from: record.header(REPLAY_FROM_HEADER) ?? undefined,
    place,
    log,
    job: held,
    clock,
    nowMs,
    hurriedUntilMs: 0,
    isInStep: false,
    watch(controller) {
      controllers.push(controller);
      const { signal } = context;
      if (signal.aborted) {
        controller.abort(signal.reason);
      }
      onAbort(signal, () => controller.abort(signal.reason));
    },
    readRun: () => runs.follow(runId),
    abortSteps() {
      for (const controller of controllers) {
        controller.abort(failure("ABORTED", "the handler has returned without this step"));
      }
    },
    trace: (name, attempt, work) =>
      runs.trace({ name, attempt, jobId }, () => {
        host.isInStep = true;
        try {
          return work();
        } finally {
          host.isInStep = false;
        }
      }),
    commit: (...append) => runs.commit(...append),
    note: (note) => runs.note(runId, { jobId }, note),
    wake: () => runs.wake(runId, { key: record.key }),
    warn: (message, error) => runs.warn(message, error),
    warnOfUnasked: (stored, added) => runs.warnOfUnasked({ jobId, stored, added }),
    scopeOf: (step) => ({
      step,
      warn: (message) =>
        runs.logger.warn({ queue: topic, jobId, ...(step !== null && { step }) }, message),
      advise: host.warn,
    }),
  };
  const delivery = new Delivery(host);
  Object.assign(job, stepsOf(host, delivery, childJobs));
  return delivery.run(() => {
    host.hurriedUntilMs = hurriedUntilMs(log.history, nowMs());
    held.stepsNote = () => stepsNoteOf(log.history, place);
    return held.sections.runHandler(host.scopeOf(null), handler);
  });
}

function stepsOf(host: Host, delivery: Delivery, childJobs: StepOptions["childJobs"]): JobSteps {
  /** A call that is wrong fails the job at once, and its promise stays pending. */
  const call = <T>(kind: StepKind, name: string, check: () => () => Call): Promise<T> => {
    // A wait would hold that transaction for ever, and a rollback would undo the writes of a step that counts as done.
    if (host.job.sections.isInTransaction) {
      throw refusal(
        `${kind}: it cannot be part of a transaction of once; call the handler of once within a step instead`,
      );
    }
    try {
      if (host.isInStep) {
        throw refusal(`${kind} cannot be called within a step; call it from the handler`);
      }
      const create = check();
      if (delivery.claim({ kind, name: readArgument(name, "name", stepName) })) {
        const begin = (): Promise<T> => delivery.begin(create()) as Promise<T>;
        return kind === "sleep" || kind === "waitFor" ? lazy(begin) : begin();
      }
    } catch (error) {
      delivery.fail(failure("INVALID_ARGUMENT", `${kind}: ${reasonOf(error)}`));
      // The delivery waits for the step to end.
      if (host.isInStep) {
        throw error;
      }
    }
    return new Promise(() => {});
  };
  return {
    step: (name, work, options?: unknown) =>
      call("step", name, () => {
        readArgument(work, "work", aFunction);
        if (options !== undefined) {
          throw refusal("it takes no options; the queue's retry applies to each step");
        }
        return () => new Step(host, name, work);
      }),
    sleep: (name, durationMs) =>
      call("sleep", name, () => {
        const ms = readArgument(durationMs, "durationMs", waitLength);
        return () => new Wait(host, { kind: "sleep", name }, ms);
      }),
    waitFor: (name, options = {}) =>
      call("waitFor", name, () => {
        const { timeoutMs = Number.POSITIVE_INFINITY } = readOptions(
          options,
          { timeoutMs: optional(waitLength) },
          { timeout: "write timeoutMs" },
          refuseUnknown,
        );
        return () => new Wait(host, { kind: "waitFor", name }, timeoutMs);
      }),
    children: (name, queue, items, options = {}) =>
      call("children", name, () => {
        const children = new Children(
          host,
          name,
          childJobs(queue, {
            options: readOptions(options, childOptions, {}, refuseUnknown) as ChildOptions,
            parent: host.job.record,
            origin: host.origin,
            call: name,
          }),
          itemsOf(items),
        );
        return () => children;
      }),
  };
}
