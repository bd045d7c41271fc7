// Reports on standard error what a command waits for after two seconds without progress, and
// reports again when it continues. A status where someone looks, else a line for each new reason;
// one line of JSON with --json.

import { jsonLine } from "./json.js";
import { formatMs } from "./numbers.js";
import type { Terminal } from "./terminal.js";
import { escapeControls } from "./text.js";

export interface Obstacle {
  /** An error code, for programs. */
  readonly code: string;
  /** Why nothing moves, for people; a sentence without its full stop. */
  readonly reason: string;
  /** Since when. */
  readonly forMs: number;
}

/** Looks at what goes on. @returns undefined when all is well */
export type Lookout = () => Obstacle | undefined;

const OBSTACLE_NOTICE_DELAY_MS = 2_000;
const INTERVAL_MS = 500;

/** Counts up without flickering digits. */
const wholeSeconds = (milliseconds: number): string =>
  milliseconds < 60_000
    ? `${Math.floor(milliseconds / 1000)} s`
    : formatMs(Math.floor(milliseconds / 1000) * 1000);

/** Where the reason alone does not say what to do. */
const hints: Readonly<Record<string, string>> = {
  CONNECTION_FAILED: "`millrace doctor` says more",
  STORAGE_FULL: "the broker's disk is full",
};

export class Waiting {
  readonly #terminal: Terminal;
  readonly #asJson: boolean;
  readonly #signal: AbortSignal;
  readonly #timer: NodeJS.Timeout;
  #lookout: Lookout;
  /** The last reported reason, and since when it holds; undefined while nothing waits. */
  #told: { readonly reason: string; readonly sinceMs: number } | undefined;

  constructor(
    terminal: Terminal,
    options: {
      readonly asJson: boolean;
      readonly lookout: Lookout;
      /** Aborts at Ctrl-C: the command does not go on then. */
      readonly signal: AbortSignal;
    },
  ) {
    this.#terminal = terminal;
    this.#asJson = options.asJson;
    this.#signal = options.signal;
    this.#lookout = options.lookout;
    this.#timer = setInterval(() => this.look(), INTERVAL_MS);
    this.#timer.unref();
  }

  /** Asks someone who knows better from now on. */
  watch(lookout: Lookout): void {
    this.#lookout = lookout;
  }

  look(): void {
    const obstacle = this.#lookout();
    if (obstacle === undefined) {
      this.#goOn();
    } else if (obstacle.forMs >= OBSTACLE_NOTICE_DELAY_MS) {
      this.#tell(obstacle);
    }
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#terminal.clearStatus();
  }

  #tell({ code, forMs, reason }: Obstacle): void {
    const terminal = this.#terminal;
    const isNew = this.#told?.reason !== reason;
    this.#told = { reason, sinceMs: performance.now() - forMs };
    const hint = hints[code] === undefined ? "" : ` (${hints[code]})`;
    const text = `waiting: ${escapeControls(reason)}${hint}`;
    if (this.#asJson) {
      if (isNew) {
        terminal.note(jsonLine({ waiting: { code, reason } }));
      }
    } else if (terminal.showsProgress) {
      const { dim, yellow } = terminal.noteColors;
      terminal.status(`${yellow(text)} ${dim(`(${wholeSeconds(forMs)})`)}`);
    } else if (isNew) {
      terminal.note(text);
    }
  }

  #goOn(): void {
    if (this.#told === undefined) {
      return;
    }
    const waitedMs = Math.round(performance.now() - this.#told.sinceMs);
    this.#told = undefined;
    if (this.#signal.aborted) {
      return;
    }
    this.#terminal.note(
      this.#asJson ? jsonLine({ goingOn: { waitedMs } }) : `going on after ${formatMs(waitedMs)}`,
    );
  }
}
