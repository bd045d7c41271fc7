// The common parts of the benchmarks' command lines.

import { existsSync } from "node:fs";
import { join } from "node:path";

/** Reports progress, which stays out of the results on standard output. */
export const say = (message: string): void => void process.stderr.write(`${message}\n`);

/** Returns the process' options. Ends the process after `--help`, or if `parse` throws. */
export function optionsOrExit<Options>(
  parse: (parameters: string[]) => Options,
  usage: string,
): Options {
  if (process.argv.includes("--help")) {
    console.log(usage);
    process.exit(0);
  }
  try {
    return parse(process.argv.slice(2));
  } catch (error) {
    say(`${(error as Error).message}\n\n${usage}`);
    process.exit(64);
  }
}

export function wholeNumber(flag: string, text: string, least: number): number {
  if (!/^\d+$/.test(text) || Number(text) < least) {
    throw new Error(`${flag}: expected a whole number of at least ${least}, got "${text}"`);
  }
  return Number(text);
}

export function checkAgainst(against: string | undefined): void {
  if (against !== undefined && !existsSync(join(against, "apps", "broker", "dist", "main.cjs"))) {
    throw new Error(`--against: ${against} is not a built checkout`);
  }
}
