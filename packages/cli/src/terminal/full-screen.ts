// The whole terminal for one command: the alternate screen, no cursor, keys without Enter. However
// the command ends, the terminal is as it was before.

import { emitKeypressEvents } from "node:readline";
import { printable, type Terminal } from "./terminal.js";

const ENTER = "\u001b[?1049h\u001b[?25l";
const LEAVE = "\u001b[?25h\u001b[?1049l";
const HOME = "\u001b[H";
const CLEAR_REST_OF_LINE = "\u001b[K";
const CLEAR_BELOW = "\u001b[J";

type Keyboard = NodeJS.ReadableStream & { setRawMode?: (isRaw: boolean) => unknown };

export class FullScreen {
  readonly #terminal: Terminal;
  readonly #onExit = (): void => this.close();
  #isOpen = false;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  get columns(): number {
    return this.#terminal.columns ?? 80;
  }

  get rows(): number {
    return (this.#terminal.streams.stdout as { rows?: number }).rows ?? 24;
  }

  /** `onKey` gets a letter, or a name: `up`, `return`, `escape`. Ctrl-C still interrupts. */
  open(onKey: (key: string) => void, onResize: () => void): void {
    this.#isOpen = true;
    const { stdin, stdout } = this.#terminal.streams;
    stdout.write(ENTER);
    process.once("exit", this.#onExit);
    stdout.on("resize", onResize);
    const keyboard = stdin as Keyboard;
    if (keyboard.setRawMode !== undefined) {
      keyboard.setRawMode(true);
      emitKeypressEvents(keyboard);
      keyboard.on(
        "keypress",
        (text: string | undefined, key: { name?: string; ctrl?: boolean }) => {
          if (key.ctrl === true && key.name === "c") {
            process.kill(process.pid, "SIGINT");
          } else {
            onKey(text !== undefined && text.length === 1 && text > " " ? text : (key.name ?? ""));
          }
        },
      );
      keyboard.resume();
    }
  }

  /** All lines at once: nothing flickers. */
  draw(lines: readonly string[]): void {
    if (this.#isOpen) {
      const shown = lines
        .slice(0, this.rows)
        .map((line) => printable(line, this.#terminal.colors) + CLEAR_REST_OF_LINE);
      this.#terminal.streams.stdout.write(HOME + shown.join("\r\n") + CLEAR_BELOW);
    }
  }

  close(): void {
    if (this.#isOpen) {
      this.#isOpen = false;
      process.off("exit", this.#onExit);
      const keyboard = this.#terminal.streams.stdin as Keyboard;
      keyboard.setRawMode?.(false);
      keyboard.pause();
      this.#terminal.streams.stdout.write(LEAVE);
    }
  }
}
