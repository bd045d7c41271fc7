// The files of code that a program loads. Their number decides most of its start-up time.

import { execFile } from "node:child_process";
import { promisify } from "node:util";

const PRELOAD = `
  import { writeSync } from "node:fs";
  import { Session } from "node:inspector";
  const [session, urls] = [new Session(), new Set()];
  session.connect();
  session.on("Debugger.scriptParsed", ({ params }) => urls.add(params.url));
  session.post("Debugger.enable");
  process.on("exit", () => writeSync(1, ["", ...urls].join("\\n")));`;

/** Runs Node.js with these arguments, and returns the URLs of the files. */
export async function loadedFiles(parameters: readonly string[], cwd: string): Promise<string[]> {
  const preload = `--import=data:text/javascript,${encodeURIComponent(PRELOAD)}`;
  const { stdout } = await promisify(execFile)(process.execPath, [preload, ...parameters], { cwd });
  return stdout.split("\n").filter((line) => line.startsWith("file:"));
}
