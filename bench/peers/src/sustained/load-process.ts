// The harness' side of a load's process.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { Outcome, Stretch } from "./load.js";

/** The time that a stretch may take beyond its own, for the start and the consumer's backlog. */
const SPARE_SECONDS = 120;
const ERRORS_LENGTH_MAX = 4_000;

export interface LoadProcess<Input = Stretch, Output = Outcome> {
  readonly pid: number;
  /** @throws Error with the process' standard error */
  run(stretch: Input): Promise<Output>;
  stop(): Promise<void>;
}

export function startLoad<Input extends { readonly seconds: number } = Stretch, Output = Outcome>(
  [program, ...parameters]: readonly [string, ...string[]],
  task: object,
): LoadProcess<Input, Output> {
  const child = spawn(program, [...parameters, JSON.stringify(task)]);
  const closed = once(child, "close");
  const kill = (): void => void child.kill("SIGKILL");
  process.prependOnceListener("exit", kill);
  let errors = "";
  child.stderr.on("data", (chunk: Buffer) => {
    errors = (errors + chunk.toString()).slice(-ERRORS_LENGTH_MAX);
  });
  // The end of its output reports a process that has died.
  child.stdin.on("error", () => {});
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return {
    pid: child.pid ?? -1,
    async run(stretch) {
      const timer = setTimeout(kill, (stretch.seconds + SPARE_SECONDS) * 1000);
      child.stdin.write(`${JSON.stringify(stretch)}\n`);
      const { done, value } = await lines.next();
      clearTimeout(timer);
      if (done === true) {
        throw new Error(`the load has ended, or was too slow\n${errors.trim()}`);
      }
      return JSON.parse(value) as Output;
    },
    async stop() {
      process.off("exit", kill);
      kill();
      await closed;
    },
  };
}
