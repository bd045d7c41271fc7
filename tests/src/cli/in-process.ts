// The `millrace` command inside the test's process, which is much cheaper than starting one.

import { PassThrough, Readable } from "node:stream";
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

/** Runs `millrace ARGV` with these chunks as its standard input. */
export async function runInProcess(
  argv: readonly string[],
  chunks: readonly (string | Uint8Array)[] = [],
  defaults: CommandContext["defaults"] = {},
): Promise<InProcessResult> {
  const written = { stdout: "", stderr: "" };
  const output = (name: keyof typeof written): PassThrough =>
    new PassThrough({ encoding: "utf8" }).on("data", (text: string) => {
      written[name] += text;
    });
  const stdin = Readable.from(chunks.map((chunk) => Buffer.from(chunk)));
  const terminal = new Terminal({ stdin, stdout: output("stdout"), stderr: output("stderr") }, {});
  const { signal } = new AbortController();
  const context = { terminal, env: {}, defaults, signal, exitCode: 0 };
  const program = await createProgram(context, { argv });
  const error = await program
    .parseAsync(argv, { from: "user" })
    .then(() => undefined, describeError);
  return { ...written, error };
}
