// The operator's terminal: the real `millrace` command, on a simulated machine.

import { type CommandContext, createProgram, describeError } from "@millrace/cli";
import type { ClientRuntime } from "@millrace/runtime";
import { captureTerminal } from "../../../support/cli/in-process.js";

export interface Output {
  readonly isSuccess: boolean;
  /** The standard output, or the error with its hint. */
  readonly text: string;
}

export interface Target {
  readonly runtime: ClientRuntime;
  readonly bootstrap: string;
}

type Program = Awaited<ReturnType<typeof createProgram>>;
type Context = { -readonly [Name in keyof CommandContext]: CommandContext[Name] };

/** A shell runs one command at a time. */
export class Shell {
  readonly #program: Program;
  readonly #context: Context;
  readonly #written: { stdout: string; stderr: string };
  #interrupt = new AbortController();

  private constructor(
    program: Program,
    context: Context,
    written: { stdout: string; stderr: string },
  ) {
    this.#program = program;
    this.#context = context;
    this.#written = written;
  }

  /** Loads all commands, which must happen outside the simulation's time. */
  static async open(): Promise<Shell> {
    const { terminal, written } = captureTerminal([], {});
    const { signal } = new AbortController();
    const context: Context = { terminal, env: {}, defaults: {}, signal, exitCode: 0 };
    return new Shell(await createProgram(context), context, written);
  }

  async run(command: string, { bootstrap, runtime }: Target): Promise<Output> {
    this.#interrupt = new AbortController();
    const { signal } = this.#interrupt;
    Object.assign(this.#context, { defaults: { runtime }, signal, exitCode: 0 });
    Object.assign(this.#written, { stdout: "", stderr: "" });
    try {
      const words = command.split(" ").map((word) => word.replace(/^'(.*)'$/, "$1"));
      await this.#program.parseAsync([...words, "-b", bootstrap], { from: "user" });
      return { isSuccess: this.#context.exitCode === 0, text: this.#written.stdout };
    } catch (error) {
      const { hint, message } = describeError(error);
      return { isSuccess: false, text: `${message} ${hint ?? ""}` };
    }
  }

  /** The standard error of the last command. */
  get stderr(): string {
    return this.#written.stderr;
  }

  /** Presses Ctrl-C. */
  interrupt(): void {
    this.#interrupt.abort();
  }
}
