// Asking for a password: typed without an echo, or the first line of a pipe. Never an argument,
// which others can see.

import { createInterface } from "node:readline/promises";
import { addAbortSignal, type Readable, Writable } from "node:stream";
import { cleanPassword, decodeText } from "@millrace/server/internal";
import { usageError } from "../cli-error.js";
import type { CommandContext } from "../context.js";
import { printable } from "./terminal.js";

/** @throws CliError when two typed ones differ, or there is none */
export async function readNewPassword(context: CommandContext, name: string): Promise<string> {
  const { terminal } = context;
  const { isInteractive } = terminal;
  const password = await readSecret(context, isInteractive ? `Password for ${name}: ` : "");
  if (isInteractive && (await readSecret(context, "The same again: ")) !== password) {
    throw usageError("The two passwords differ.", "Nothing was changed; try again.");
  }
  if (password === "") {
    throw usageError("There is no password.", "Type one, or send it: `millrace ... < FILE`.");
  }
  return password;
}

/** More than any password has. */
const INPUT_BYTES_MAX = 64 * 1024;

/** Returns the first line that is not blank, without waiting for the end of the pipe. */
async function firstLine(input: AsyncIterable<Buffer | string>): Promise<string> {
  let bytes = Buffer.alloc(0);
  let text = "";
  for await (const chunk of input) {
    bytes = Buffer.concat([bytes, Buffer.from(chunk)]);
    // A chunk may end inside a character. The rule for passwords refuses what stays damaged.
    text = decodeText(bytes, { isLenient: true });
    if (text.trimStart().includes("\n") || bytes.length > INPUT_BYTES_MAX) {
      break;
    }
  }
  return cleanPassword(text);
}

async function readSecret({ signal, terminal }: CommandContext, question: string): Promise<string> {
  const { stderr, stdin } = terminal.streams;
  if (!terminal.isInteractive) {
    const line = await firstLine(addAbortSignal(signal, stdin as Readable));
    if (line !== line.trim()) {
      terminal.note("note: the spaces around the password are not part of it.");
    }
    return line.trim();
  }
  const silent = new Writable({ write: (_chunk, _encoding, done) => done() });
  stderr.write(printable(question, terminal.noteColors));
  const lines = createInterface({ input: stdin, output: silent, terminal: true });
  try {
    const ended = new Promise<string>((resolve) => lines.once("close", () => resolve("")));
    return await Promise.race([lines.question("", { signal }), ended]);
  } finally {
    lines.close();
    stderr.write("\n");
  }
}
