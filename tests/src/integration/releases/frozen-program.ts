// Runs the frozen program of a release against a checkout: its SDK, its CLI and a broker of its own.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { recordsFolder } from "./checkout.js";

const CLI = "packages/cli/dist/main.cjs";
const TIMEOUT_MS = 100_000;

export const expectedOutput = (release: string): string =>
  readFileSync(join(recordsFolder, release, "program.out"), "utf8");

/**
 * Returns the program's standard output.
 * @param brokerRoot the checkout whose broker serves the SDK and the CLI of `root`
 * @param project the folder whose packages the program imports
 * @throws Error with its standard error if it fails
 */
export async function runFrozenProgram(
  release: string,
  root: string,
  brokerRoot: string = root,
  project: string = root,
): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "millrace-program-"));
  const env = { PATH: process.env["PATH"], TZ: "UTC", XDG_CONFIG_HOME: directory };
  const config = join(recordsFolder, release, "config.jsonc");
  const start = [join(brokerRoot, CLI), "start", "--port", "0", "--json", "--log-level", "error"];
  const broker = spawn(process.execPath, existsSync(config) ? [...start, "-c", config] : start, {
    cwd: directory,
    env,
    timeout: TIMEOUT_MS,
  });
  const [brokerErrors, ended] = [text(broker.stderr), once(broker, "close")];
  try {
    for await (const line of createInterface(broker.stdout)) {
      const { url } = JSON.parse(line) as { readonly url: string };
      return await run(release, project, { ...env, BROKER: url, CLI: join(root, CLI) });
    }
    throw new Error(`the broker did not start: ${await brokerErrors}`);
  } finally {
    broker.kill("SIGKILL");
    await ended;
    rmSync(directory, { recursive: true, force: true });
  }
}

/** A program on standard input imports the packages of the working directory. */
async function run(release: string, cwd: string, env: NodeJS.ProcessEnv): Promise<string> {
  const options = { cwd, env, timeout: TIMEOUT_MS };
  const program = spawn(process.execPath, ["--input-type=module"], options);
  program.stdin.end(readFileSync(join(recordsFolder, release, "program.mjs")));
  const [output, errors, [code]] = await Promise.all([
    text(program.stdout),
    text(program.stderr),
    once(program, "close"),
  ]);
  if (code !== 0) {
    throw new Error(`the program of ${release} failed:\n${output}${errors}`);
  }
  return output;
}
