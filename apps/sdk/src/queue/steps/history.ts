// The records of a run, and all that follows from them (ADR 73). Pure.
//
// Workers write the numbered records, one delivery at a time. Notifiers and children write notes between them.

import type { JobWait, StepError, StepKind } from "./step-types.js";

export type OwnRecord =
  | {
      readonly type: "done";
      readonly name: string;
      readonly kind: StepKind;
      readonly startedAt?: number;
      /** For a step: the number of records of workers that the run had at its start. */
      readonly after?: number;
      readonly isTimeout?: true;
    }
  /** A failed try. Without `untilMs` it was the last. */
  | {
      readonly type: "try";
      readonly name: string;
      readonly kind: StepKind;
      readonly error: StepError;
      readonly startedAt?: number;
      readonly after?: number;
      readonly untilMs?: number;
    }
  /** The handler has gone on after the last try, so a retry of the job must not repeat the step. */
  | { readonly type: "caught"; readonly name: string }
  /** The job is retried from this step, so the step and the calls that began after it count as not made. */
  | { readonly type: "forget"; readonly name: string }
  | { readonly type: "wait"; readonly waits: readonly JobWait[] }
  /** The children were added, or the failed ones started again. */
  | {
      readonly type: "children";
      readonly name: string;
      readonly queue: string;
      readonly count: number;
      readonly hasSteps: boolean;
    }
  /** The broker's records: the steps are deleted, a retry is on its way, or one starts without them (ADR 75). */
  | { readonly type: "lost" | "resume" | "restart" }
  /** The handler has gone on after its job had left, so later deliveries stay this long. */
  | { readonly type: "late"; readonly patienceMs: number };

export type NoteRecord =
  /** An outbox's notification counts from `calledAt`, however late its relay is. */
  | { readonly type: "note"; readonly name: string; readonly calledAt?: number | undefined }
  | {
      readonly type: "child";
      readonly name: string;
      readonly index: number;
      readonly error?: string;
    };

/** `place` is the generated id of the job's record, which changes with each retry of the job. */
export type Numbered = OwnRecord & { readonly number: number; readonly place: string };

export type Stored<Record = NoteRecord | Numbered> = Record & {
  readonly atMs: number;
  readonly value: Uint8Array | null;
};

type Of<Type> = Stored<Extract<NoteRecord | Numbered, { readonly type: Type }>>;
export type Outcome = Of<"done" | "try">;

export interface Children {
  added: Of<"children">;
  readonly results: Map<number, Uint8Array | null>;
  /** The errors since `added`, without the children that have a result. */
  readonly errors: Map<number, string>;
  /** When the last of them has ended so far. */
  endedAtMs: number;
}

export interface NamedCall {
  readonly kind: StepKind;
  /** The call's first record. */
  readonly first: Stored<Numbered> & { readonly after?: number; readonly startedAt?: number };
  readonly tries: Of<"try">[];
  done?: Of<"done">;
  isCaught?: true;
  /** The first record of a wait, which has fixed its deadline. */
  begun?: JobWait & { readonly atMs: number };
  children?: Children;
}

/** Whether the record is one that a user would count: an outcome, a failed try, a notification or a child. */
export const isEntry = ({ type }: NoteRecord | OwnRecord): boolean =>
  type === "done" || type === "try" || type === "note" || type === "child";

/** Steps that were called together have begun at once. Without `after`, only a time shows that a step was running already. */
const beganAfter = ({ first: one }: NamedCall, { first: other }: NamedCall): boolean =>
  (one.after ?? one.number) > (other.after ?? other.number) &&
  (one.after !== undefined ||
    (one.startedAt ?? Number.POSITIVE_INFINITY) >= (other.startedAt ?? 0));

export class RunHistory {
  /** In the order of their first records. */
  readonly calls = new Map<string, NamedCall>();
  /** The first notification of each name. An early one was stored before its wait. */
  readonly notes = new Map<string, Of<"note"> & { readonly isEarly: boolean }>();
  /** The records of notifiers and children. */
  noteCount = 0;
  /** The last record of a worker. */
  last: Stored<Numbered> | undefined;
  /** A record of a worker is missing. */
  hasGap = false;
  patienceMs = 0;
  readonly records: Stored[] = [];
  /** The records that count against the limit of a run. */
  entryCount = 0;
  bytes = 0;

  get nextNumber(): number {
    return (this.last?.number ?? -1) + 1;
  }

  /** The calls at which the job has left. */
  get waits(): readonly JobWait[] {
    return this.last?.type === "wait" ? this.last.waits : [];
  }

  /** Whether the job has left, and has a reason to come back before its time. */
  get needsWaking(): boolean {
    return this.last?.type === "late" || this.waits.some((wait) => this.isAnswered(wait));
  }

  get hasOpenChildren(): boolean {
    return [...this.calls.values()].some(({ children, done }) => children && !done);
  }

  add(record: Stored): void {
    if (record.type === "restart") {
      Object.assign(this, new RunHistory());
    }
    this.records.push(record);
    this.entryCount += Number(isEntry(record));
    this.bytes += record.value?.length ?? 0;
    if (record.type === "note") {
      const isEarly = !this.calls.has(record.name);
      const atMs = Math.min(record.atMs, record.calledAt ?? record.atMs);
      this.noteCount += 1;
      this.notes.set(record.name, this.notes.get(record.name) ?? { ...record, atMs, isEarly });
    } else if (record.type === "child") {
      this.noteCount += 1;
      this.#addChild(record);
    } else {
      this.hasGap ||= record.number !== this.nextNumber;
      this.last = record;
      this.#addOwn(record);
    }
  }

  /** Returns how a call has ended for the job's record at `place`. */
  outcomeOf(name: string, place: string): Outcome | undefined {
    const { done, isCaught, tries = [] } = this.calls.get(name) ?? {};
    const failed = tries.at(-1);
    const isFinal = failed?.untilMs === undefined && (isCaught || failed?.place === place);
    return done ?? (isFinal ? failed : undefined);
  }

  /** A retry of the job gives each step all its tries again. */
  triesOf(name: string, place: string): readonly Of<"try">[] {
    return this.calls.get(name)?.tries.filter((it) => it.place === place) ?? [];
  }

  /** Returns the notification of a wait, unless that has timed out or the notification is late. */
  noteFor(name: string): Of<"note"> | undefined {
    const { begun, done } = this.calls.get(name) ?? {};
    const note = this.notes.get(name);
    const isInTime =
      note?.isEarly || (note?.atMs ?? 0) <= (begun?.untilMs ?? Number.POSITIVE_INFINITY);
    return (done ? !done.isTimeout : isInTime) ? note : undefined;
  }

  /** Whether notes have ended the wait. */
  isAnswered({ kind, name }: Pick<JobWait, "kind" | "name">): boolean {
    const { added, errors, results } = this.calls.get(name)?.children ?? {};
    return kind === "waitFor"
      ? this.noteFor(name) !== undefined
      : kind === "children" &&
          added !== undefined &&
          (results?.size ?? 0) + (errors?.size ?? 0) >= added.count;
  }

  /** Returns the calls that a retry from this one forgets. Stored runs depend on this rule, so it never changes. */
  callsFrom(name: string): [name: string, call: NamedCall][] {
    const from = this.calls.get(name);
    return [...this.calls].filter(([, call]) => from && (call === from || beganAfter(call, from)));
  }

  /** Returns why the job cannot be retried from this step. */
  refusalFrom(name: string): string | undefined {
    const forgotten = this.callsFrom(name);
    if (forgotten.length === 0) {
      return `it has no stored step ${JSON.stringify(name)}`;
    }
    const [kept, call] =
      forgotten.find(([, it]) => it.children ?? (it.kind !== "step" && it.done)) ?? [];
    const subject = call?.children ? "children" : "finished wait";
    return call && `that would forget the ${subject} ${JSON.stringify(kept)}`;
  }

  #callOf(name: string, kind: StepKind): NamedCall {
    const call = this.calls.get(name) ?? { kind, first: this.last as Stored<Numbered>, tries: [] };
    this.calls.set(name, call);
    return call;
  }

  #addOwn(record: Stored<Numbered>): void {
    switch (record.type) {
      case "done":
        this.#callOf(record.name, record.kind).done ??= record;
        break;
      case "try":
        this.#callOf(record.name, record.kind).tries.push(record);
        break;
      case "caught":
        this.#callOf(record.name, "step").isCaught = true;
        break;
      case "forget":
        for (const [name] of this.callsFrom(record.name)) {
          this.calls.delete(name);
        }
        break;
      case "wait":
        for (const wait of record.waits) {
          this.#callOf(wait.name, wait.kind).begun ??= { ...wait, atMs: record.atMs };
        }
        break;
      case "children": {
        const call = this.#callOf(record.name, "children");
        call.children = {
          added: record,
          results: call.children?.results ?? new Map(),
          errors: new Map(),
          endedAtMs: record.atMs,
        };
        break;
      }
      case "late":
        this.patienceMs = record.patienceMs;
        break;
      // A broker writes these, and they belong to no call.
      case "lost":
      case "restart":
      case "resume":
        break;
    }
  }

  /** A success replaces a failure. Nothing changes once the call's outcome is fixed. */
  #addChild({ atMs, error, index, name, value }: Of<"child">): void {
    const { children, done, isCaught } = this.calls.get(name) ?? {};
    if (
      !children ||
      done ||
      isCaught ||
      children.results.has(index) ||
      !(index < children.added.count)
    ) {
      return;
    }
    if (!children.errors.has(index)) {
      children.endedAtMs = atMs;
    }
    if (error === undefined) {
      children.results.set(index, value);
      children.errors.delete(index);
    } else {
      children.errors.set(index, error);
    }
  }
}
