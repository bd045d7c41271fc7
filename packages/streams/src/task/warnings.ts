// The problems that do not stop an application. Each is logged once, and shown in `health()`.

import type { TaskRuntime } from "./failures.js";

/** Bounds the memory and the log of a topic that is full of invalid rows. */
const WARNINGS_MAX = 100;

export class Warnings {
  readonly #application: string;
  readonly #logger: TaskRuntime["logger"];
  readonly #texts = new Map<string, string>();

  constructor(application: string, logger: TaskRuntime["logger"]) {
    this.#application = application;
    this.#logger = logger;
  }

  get isEmpty(): boolean {
    return this.#texts.size === 0;
  }

  get texts(): string[] {
    return [...this.#texts.values()];
  }

  add(subject: string, text: string): void {
    if (this.#texts.size < WARNINGS_MAX) {
      this.addUrgent(subject, text);
    }
  }

  /** Adds a warning that invalid rows cannot crowd out. Its subjects must be few. */
  addUrgent(subject: string, text: string): void {
    if (!this.#texts.has(subject)) {
      this.#texts.set(subject, text);
      this.#logger.warn({ application: this.#application }, text);
    }
  }

  /** Sets the text of a warning that its owner logs. */
  show(subject: string, text: string): void {
    this.#texts.set(subject, text);
  }

  delete(subject: string): void {
    this.#texts.delete(subject);
  }
}
