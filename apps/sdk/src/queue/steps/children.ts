// A call of `children`. The children's workers send notes. A removed or crashing child sends none, nor
// does a worker of an earlier release. So the parent also looks for them, at intervals that double up to a bound.

import { mapBounded } from "@millrace/client-admin";
import type { Transaction } from "@millrace/client-producer";
import type { KeyLog } from "../../keys/key-log.js";
import { type Call, type CallHost, endWait } from "./calls.js";
import type { NoteRecord, Children as StoredChildren } from "./history.js";
import type { StepRecord, WithValue } from "./run-log.js";

export const CHILDREN_MAX = 1_000;
const FIRST_LOOK_MS = 60_000;
const LOOK_MS_MAX = 12 * 3_600_000;

/** The queue of the children, as a parent's worker uses it. */
export interface ChildJobs {
  readonly name: string;
  readonly hasSteps: boolean;
  /** The time for which a result lasts. */
  readonly keepMs: number;
  /** Without a transaction, the job is added although its id has been used. */
  add(
    data: unknown,
    child: { readonly id: string; readonly index: number },
    transaction?: Transaction,
  ): Promise<unknown>;
  /** Resolves to the child's result or error; to undefined while it is unfinished. */
  endOf(
    id: string,
  ): Promise<{ readonly value: Uint8Array | null } | { readonly error: string } | undefined>;
  retry(id: string): Promise<boolean>;
  decode(id: string, value: Uint8Array | null): unknown;
}

export interface ChildHost extends CallHost {
  /** Appends the record, and sends what `add` adds, in one transaction. */
  commit(
    key: KeyLog,
    record: StepRecord,
    expect: string,
    add: (transaction: Transaction) => Promise<unknown>,
  ): Promise<unknown>;
  note(record: WithValue<NoteRecord>): Promise<unknown>;
}

export const childIdPrefix = (runId: string, name: string): string => `${runId}/${name}/`;

/** Returns undefined for the id of any other job. */
export function parseChildId(
  jobId: string,
): { runId: string; name: string; index: number } | undefined {
  const [, runId, name = "", index] = /^(job-[\w.-]+)\/(.+)\/(\d{1,4})$/s.exec(jobId) ?? [];
  return runId === undefined ? undefined : { runId, name, index: Number(index) };
}

/** Returns the indexes of the children that have no result. */
export const unfinishedOf = ({ added, results }: StoredChildren): number[] =>
  Array.from({ length: added.count }, (_, index) => index).filter((index) => !results.has(index));

export class Children implements Call {
  readonly name: string;
  readonly kind = "children";
  readonly #host: ChildHost;
  readonly #queue: ChildJobs;
  readonly #items: readonly unknown[];
  #lookAtMs: number | undefined;

  constructor(host: ChildHost, name: string, queue: ChildJobs, items: readonly unknown[]) {
    this.#host = host;
    this.name = name;
    this.#queue = queue;
    this.#items = items;
    this.#lookAtMs =
      host.log.history.waits.find((wait) => wait.name === name)?.untilMs ?? undefined;
  }

  get #stored(): StoredChildren | undefined {
    return this.#host.log.history.calls.get(this.name)?.children;
  }

  get answeredAtMs(): number | undefined {
    const { log, place } = this.#host;
    const stored = this.#stored;
    return stored?.added.place === place && log.history.isAnswered(this)
      ? stored.endedAtMs
      : undefined;
  }

  dueAtMs(): number {
    const { added } = this.#stored ?? {};
    return added?.place !== this.#host.place || this.answeredAtMs !== undefined
      ? 0
      : (this.#lookAtMs ?? added.atMs + FIRST_LOOK_MS);
  }

  async act(): Promise<void> {
    const { log, nowMs, place } = this.#host;
    const stored = this.#stored;
    if (stored === undefined) {
      await this.#add();
    } else if (stored.added.place !== place) {
      await this.#restart(stored);
    } else if (log.history.isAnswered(this)) {
      await endWait(log, () => this.#outcome(stored));
    } else {
      await this.#look(stored);
      const waitedMs = nowMs() - stored.added.atMs;
      // A look must come before a result expires.
      const intervalMs = Math.min(waitedMs, this.#queue.keepMs / 2, LOOK_MS_MAX);
      this.#lookAtMs = nowMs() + Math.max(FIRST_LOOK_MS, intervalMs);
    }
  }

  valueOf(): unknown[] {
    const { added, results } = this.#stored as StoredChildren;
    return Array.from({ length: added.count }, (_, index) =>
      this.#queue.decode(this.#idOf(index), results.get(index) ?? null),
    );
  }

  #idOf(index: number): string {
    return childIdPrefix(this.#host.runId, this.name) + index;
  }

  #add(): Promise<void> {
    const { hasSteps, name: queue } = this.#queue;
    const record = {
      type: "children",
      name: this.name,
      queue,
      count: this.#items.length,
      hasSteps,
    } as const;
    const add = (transaction: Transaction): Promise<unknown> =>
      Promise.all(
        this.#items.map((data, index) =>
          this.#queue.add(data, { id: this.#idOf(index), index }, transaction),
        ),
      );
    return this.#host.log.appendWith(record, (...append) => this.#host.commit(...append, add));
  }

  /** The parent has been retried, and so are its failed children. */
  async #restart(stored: StoredChildren): Promise<void> {
    const { count, hasSteps, name, queue } = stored.added;
    await this.#host.log.append(() => ({ type: "children", name, queue, count, hasSteps }));
    await mapBounded(unfinishedOf(stored), async (index) => {
      const id = this.#idOf(index);
      const end = await this.#queue.endOf(id);
      if (end !== undefined && "value" in end) {
        await this.#host.note({ type: "child", name, index, ...end });
      } else if (end !== undefined && !(await this.#queue.retry(id))) {
        await this.#queue.add(this.#items[index], { id, index });
      }
    });
    this.#lookAtMs = undefined;
    await this.#host.log.refresh();
  }

  async #look(stored: StoredChildren): Promise<void> {
    const silent = unfinishedOf(stored).filter((index) => !stored.errors.has(index));
    await mapBounded(silent, async (index) => {
      const end = await this.#queue.endOf(this.#idOf(index));
      return end && (await this.#host.note({ type: "child", name: this.name, index, ...end }));
    });
    await this.#host.log.refresh();
  }

  #outcome({
    added,
    errors,
  }: StoredChildren): ReturnType<Parameters<CallHost["log"]["append"]>[0]> {
    const { kind, name } = this;
    const [first] = [...errors].sort(([one], [other]) => one - other);
    if (first === undefined) {
      return { type: "done", name, kind };
    }
    const message = `${errors.size} of the ${added.count} children of ${JSON.stringify(name)} failed; job ${this.#idOf(first[0])} of queue ${added.queue}: ${first[1]}`;
    return {
      type: "try",
      name,
      kind,
      error: { name: "MillraceError", message, code: "JOB_FAILED" },
    };
  }
}
