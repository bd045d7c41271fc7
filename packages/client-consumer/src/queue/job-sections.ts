// The sections of a handler whose work is stored when it returns: a step, or the transaction of `once`.
// A section that has given its job back, or has rejected it, is not done although it returns.
//
// The async context tells which section makes a call. A browser has none, and a pool's callback can have that
// of an earlier caller. Every working section then counts as the caller, because a repeat loses nothing.

import { type HandledJob, handledJob, refusal } from "@millrace/client-core";

/** A part of a job with steps that writes once through each handler of `once`. */
export interface WriteScope {
  /** The step's name; null for the handler outside its steps. */
  readonly step: string | null;
  /** Logs a warning that names the job and the step. */
  warn(message: string): void;
  /** Logs a warning about the program, which each job would repeat, once in a while. */
  advise(message: string): void;
}

const NO_CONTEXT =
  "the async context does not tell who has called once, so the call counts as that of the running step; a call from outside that step can then be skipped or repeated, so put a limiter or a pool's callback around job.step, and not around the call of once";

export type SectionKind = "handler" | "step" | "transaction";

export class Section implements HandledJob {
  readonly record: HandledJob["record"];
  readonly kind: SectionKind;
  readonly parent: Section | undefined;
  /** Undefined in a job without steps. */
  readonly scope: WriteScope | undefined;
  /** The identities of the transactions that have ended in it. */
  readonly identities: Set<string> = new Set();
  /** Its function has not settled yet. */
  isWorking = true;
  /** It has called `postpone`, `release` or `reject`. */
  isGivenUp = false;

  constructor({
    kind,
    parent,
    record,
    scope,
  }: Pick<Section, "kind" | "parent" | "record" | "scope">) {
    this.record = record;
    this.kind = kind;
    this.parent = parent;
    this.scope = scope;
  }

  async run<T>(work: () => T): Promise<Awaited<T>> {
    try {
      return await handledJob.run(this, work);
    } finally {
      this.isWorking = false;
    }
  }
}

/** The sections of one delivery. */
export class JobSections {
  readonly #record: HandledJob["record"];
  /** The sections that work, or whose outcome is being stored. */
  readonly #open = new Set<Section>();
  #handler: Section | undefined;

  constructor(record: HandledJob["record"]) {
    this.#record = record;
  }

  get isInTransaction(): boolean {
    return this.#caller?.kind === "transaction";
  }

  /** Whether a step runs, or its outcome is being stored. */
  get hasOpenStep(): boolean {
    return [...this.#open].some(({ kind }) => kind === "step");
  }

  /** Lets the handler's own calls be told from those of its steps. */
  runHandler<T>(scope: WriteScope, work: () => T): T {
    const record = this.#record;
    this.#handler = new Section({ kind: "handler", parent: undefined, record, scope });
    return handledJob.run(this.#handler, work);
  }

  /** Calls `use` with a section, which is open until that has settled. */
  async open<T>(
    fields: Pick<Section, "kind" | "parent" | "scope">,
    use: (section: Section) => Promise<T>,
  ): Promise<T> {
    const section = new Section({ ...fields, record: this.#record });
    this.#open.add(section);
    try {
      return await use(section);
    } finally {
      this.#open.delete(section);
    }
  }

  /**
   * Returns the section that begins a transaction, if any.
   * @throws MillraceError if that could be one of several steps
   */
  callerOf(identity: string): Section | undefined {
    const caller = this.#caller;
    const steps = [...this.#open].filter(({ isWorking, kind }) => kind === "step" && isWorking);
    // A limiter may start its next task in the context of the one that has just ended.
    const isRepeat = caller?.kind === "step" && caller.identities.has(identity);
    if (steps.length > 1 && (caller === undefined || isRepeat)) {
      throw refusal(
        "once: several steps are running, and the async context does not tell which one has made this call; call it once in each step, and put a limiter or a pool's callback around job.step",
      );
    }
    if (caller === undefined) {
      steps[0]?.scope?.advise(NO_CONTEXT);
    }
    return caller ?? steps[0] ?? this.#handler;
  }

  /** Notes that the caller gives the job back, or rejects it. Returns whether that is a step. */
  giveUp(): boolean {
    const caller = this.#caller;
    let isStep = false;
    for (const first of caller ? [caller] : [...this.#open].filter((it) => it.isWorking)) {
      for (let section: Section | undefined = first; section; section = section.parent) {
        section.isGivenUp = true;
        isStep ||= section.kind === "step";
      }
    }
    return isStep;
  }

  /** @throws MillraceError while a transaction is open */
  checkAccept(): void {
    if ([...this.#open].some(({ kind }) => kind === "transaction")) {
      throw refusal(
        "accept: it would finish the job before its transaction commits; return from the handler instead",
      );
    }
  }

  get #caller(): Section | undefined {
    const section = handledJob.getStore();
    return section instanceof Section && section.record === this.#record && section.isWorking
      ? section
      : undefined;
  }
}
