// The terminal as commands see it: results on standard output, everything else on standard error,
// colours only where someone looks. Owns no cursor: bars and tables are in format/.

import { createColors } from "picocolors";
import {
  escapeKeepingLayout,
  escapeKeepingStyles,
  truncate,
  withoutColours,
  wrapWords,
} from "./text.js";

export type Colors = ReturnType<typeof createColors>;

export type OutputStream = NodeJS.WritableStream & {
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
};

export interface TerminalStreams {
  readonly stdin: NodeJS.ReadableStream & {
    readonly isTTY?: boolean | undefined;
    /** Lets go of it, so that a read that waits ends. */
    destroy?(): unknown;
  };
  readonly stdout: OutputStream;
  readonly stderr: OutputStream;
}

/**
 * Colours when the stream is a terminal and neither `NO_COLOR` nor `TERM=dumb` forbids them
 * (no-color.org).
 */
export function wantsColor(
  isTerminal: boolean,
  env: Readonly<Record<string, string | undefined>>,
): boolean {
  const forbidden = (env["NO_COLOR"] ?? "") !== "" || env["TERM"] === "dumb";
  return isTerminal && !forbidden;
}

/** Also for a terminal that reports 0 columns, as a new pseudo-terminal does. */
const DEFAULT_COLUMNS = 80;

const CLEAR_LINE = "\r\u001b[K";
const CLEAR_LINE_ABOVE = "\u001b[A\u001b[K";

/** Any line may quote outside text, which must not move the cursor, set a title or hide other text. */
export const printable = (line: string, { isColorSupported }: Colors): string =>
  isColorSupported ? escapeKeepingStyles(line) : escapeKeepingLayout(line);

export class Terminal {
  readonly streams: TerminalStreams;
  /** Standard output is a terminal, not a file or a pipe. */
  readonly isTerminal: boolean;
  /** Standard error is a terminal: the place for progress. */
  readonly showsProgress: boolean;
  /** Standard input is a keyboard. */
  readonly isInteractive: boolean;
  /** For standard output. */
  readonly colors: Colors;
  /** For standard error. */
  readonly noteColors: Colors;
  #status = "";
  #statusLines = 0;

  constructor(streams: TerminalStreams, env: Readonly<Record<string, string | undefined>>) {
    this.streams = streams;
    this.isTerminal = streams.stdout.isTTY === true;
    this.showsProgress = streams.stderr.isTTY === true && env["TERM"] !== "dumb";
    this.isInteractive = streams.stdin.isTTY === true;
    this.colors = createColors(wantsColor(this.isTerminal, env));
    this.noteColors = createColors(wantsColor(streams.stderr.isTTY === true, env));
  }

  /** Columns of standard output; undefined when it is a file or a pipe, which has no width. */
  get columns(): number | undefined {
    return this.isTerminal ? this.streams.stdout.columns || DEFAULT_COLUMNS : undefined;
  }

  /** Columns of standard error; undefined when it is a file or a pipe. */
  get noteColumns(): number | undefined {
    const { columns, isTTY } = this.streams.stderr;
    return isTTY === true ? columns || DEFAULT_COLUMNS : undefined;
  }

  /** A line of the result. A file or a pipe gets it unescaped. */
  out(line: string): void {
    this.clearStatus();
    this.streams.stdout.write(`${this.isTerminal ? printable(line, this.colors) : line}\n`);
  }

  /** A line beside the result. */
  note(line: string): void {
    this.clearStatus();
    this.streams.stderr.write(`${printable(line, this.noteColors)}\n`);
  }

  /**
   * Shows the current activity, in place of the previous one. Silent unless standard error is a
   * terminal.
   */
  status(text: string): void {
    if (!this.showsProgress || (this.#statusLines > 0 && text === this.#status)) {
      return;
    }
    this.clearStatus();
    this.#status = text;
    // A line that is full would move the cursor on.
    const width = (this.noteColumns ?? DEFAULT_COLUMNS) - 1;
    const lines = wrapWords(printable(text, this.noteColors), width).map((line) =>
      withoutColours(line).length > width ? truncate(withoutColours(line), width) : line,
    );
    this.#statusLines = lines.length;
    this.streams.stderr.write(lines.join("\n"));
  }

  clearStatus(): void {
    if (this.#statusLines > 0) {
      const above = CLEAR_LINE_ABOVE.repeat(this.#statusLines - 1);
      this.#statusLines = 0;
      this.streams.stderr.write(CLEAR_LINE + above);
    }
  }

  /** Result text as it is; resolves when the reader keeps up, so that memory stays bounded. */
  async write(text: string, encoding: "utf8" | "latin1" = "utf8"): Promise<void> {
    this.clearStatus();
    const stream = this.streams.stdout;
    if (stream.write(text, encoding)) {
      return;
    }
    await new Promise<void>((resolve) => {
      const done = (): void => {
        stream.off("drain", done);
        stream.off("close", done);
        resolve();
      };
      stream.once("drain", done);
      stream.once("close", done);
    });
  }
}
