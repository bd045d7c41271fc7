// The `millrace` command inside the test's process, which is much cheaper than starting one.

import { Readable, Writable } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import {
  type CommandContext,
  createProgram,
  describeError,
  type ErrorDescription,
  Terminal,
} from "@millrace/cli";

export interface InProcessResult {
  readonly stdout: string;
  readonly stderr: string;
  readonly error: ErrorDescription | undefined;
}

/** Returns a terminal that reads `chunks`, and the text that has been written to it so far. */
export function captureTerminal(
  chunks: readonly (string | Uint8Array)[],
  env: CommandContext["env"],
  isTTY = false,
): { terminal: Terminal; written: { stdout: string; stderr: string } } {
  const written = { stdout: "", stderr: "" };
  const output = (name: keyof typeof written): Writable => {
    const decoder = new StringDecoder();
    return new Writable({
      write(chunk: Buffer, _encoding, done): void {
        written[name] += decoder.write(chunk);
        done();
      },
    });
  };
  const stdin = Readable.from(chunks.map((chunk) => Buffer.from(chunk)));
  const streams = {
    stdin: Object.assign(stdin, { isTTY }),
    stdout: output("stdout"),
    stderr: Object.assign(output("stderr"), { isTTY }),
  };
  return { terminal: new Terminal(streams, env), written };
}

/** Runs `millrace ARGV` with these chunks as its standard input, and returns its error as fields. */
export async function runInProcess(
  argv: readonly string[],
  chunks: readonly (string | Uint8Array)[] = [],
  defaults: CommandContext["defaults"] = {},
): Promise<InProcessResult> {
  const { terminal, written } = captureTerminal(chunks, {});
  const { signal } = new AbortController();
  const context = { terminal, env: {}, defaults, signal, exitCode: 0 };
  const program = await createProgram(context, { argv });
  const error = await program
    .parseAsync(argv, { from: "user" })
    .then(() => undefined, describeError);
  return { ...written, error };
}
