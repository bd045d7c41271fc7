// Notices a run that stays behind because its options let few handlers work at once. Pure.

import type { Agenda, AgendaOptions } from "./agenda.js";
import { OPEN_RECORDS_MAX, type RunLimit, SLOW_PREFETCH_SHARE } from "./run-capacity.js";

/** A shorter backlog is an ordinary burst. */
const BACKLOG_RECORDS = 500;

const ONE_HANDLER =
  'Records wait, because run() awaits one handler at a time. Pass { concurrency: 100, orderBy: "key" }, or { transactional: true } for a handler that only sends.';
const ONE_FOR_EACH_PARTITION =
  'Records wait although handlers are free, because each partition runs one record at a time. Pass { orderBy: "key" } to run(), unless different keys must keep their order.';

const limitTexts: Readonly<Record<RunLimit, string>> = {
  "read-ahead":
    "the records that were read ahead all have busy keys. Raise concurrency to read further ahead.",
  bytes: "its unfinished records fill its share of maxPrefetchBytes. Raise maxPrefetchBytes.",
  "retrying bytes": `the records behind failing keys fill its share of ${SLOW_PREFETCH_SHARE} times maxPrefetchBytes. Raise maxPrefetchBytes, or lower retry.attempts.`,
  "open records": `it has ${OPEN_RECORDS_MAX} unfinished records, which is the limit. Add partitions, or lower retry.attempts.`,
};

export class RunAdvice {
  readonly #agenda: Agenda;
  readonly #options: Pick<AgendaOptions, "concurrency" | "orderBy">;
  /** The records that have ended since none was left. */
  #streak = 0;

  constructor(agenda: Agenda, options: Pick<AgendaOptions, "concurrency" | "orderBy">) {
    this.#agenda = agenda;
    this.#options = options;
  }

  /** Call it after each record. */
  count(): void {
    this.#streak = this.#agenda.startableCount === 0 ? 0 : this.#streak + 1;
  }

  /** A handler that awaits nothing is never found at work, and gains nothing from concurrency. */
  get text(): string | undefined {
    const { concurrency, orderBy } = this.#options;
    const { blocked } = this.#agenda;
    if (blocked !== undefined) {
      const { limit, state } = blocked;
      return `Records of ${state.topic}-${state.partition} wait although handlers are free, because ${limitTexts[limit]}`;
    }
    if (this.#streak < BACKLOG_RECORDS || this.#agenda.busyCount === 0) {
      return undefined;
    }
    if (concurrency === 1) {
      return ONE_HANDLER;
    }
    return orderBy === "partition" && this.#agenda.hasFreeHandler
      ? ONE_FOR_EACH_PARTITION
      : undefined;
  }
}
