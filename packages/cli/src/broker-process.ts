// A broker in a process of its own: `millrace start` with these parameters, asked to stop, killed
// when it does not listen to that. It ends when this process does. It also reports its CPU time,
// where the system provides that (Linux).

import { type ChildProcess, spawn } from "node:child_process";
import { readFile } from "node:fs/promises";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { stopChild } from "@millrace/server/internal";

const STOP_TIMEOUT_MS = 30_000;
/** `utime` and `stime` in /proc/PID/stat count in these (USER_HZ, 100 on every Linux). */
const TICKS_PER_SECOND = 100;

/** The line that a broker prints on standard output when it serves. */
export interface Listening {
  readonly url: string;
  readonly nodeId: number;
  readonly clusterId: string;
}

export class BrokerProcess {
  /** Resolves when it serves; rejects when it ends before. */
  readonly listening: Promise<Listening>;
  /** Resolves when it has ended, with its exit code or the signal that ended it. */
  readonly ended: Promise<number | string>;
  readonly #child: ChildProcess;

  /** `onLog` receives each line of the broker's log. */
  constructor(parameters: readonly string[], onLog: (line: string) => void) {
    const main = fileURLToPath(new URL("./main.cjs", import.meta.url));
    const child = spawn(process.execPath, [main, "start", "--json", ...parameters], {
      // The channel notifies it when this process is gone.
      stdio: ["ignore", "pipe", "pipe", "ipc"],
      env: { ...process.env, NO_COLOR: "1" },
      // Ctrl-C is for this process, which stops the broker itself.
      detached: true,
    });
    this.#child = child;
    const [output, log] = [child.stdout, child.stderr];
    if (log !== null) {
      createInterface({ input: log }).on("line", onLog);
    }
    this.ended = new Promise((resolve) => {
      child.once("exit", (code, signal) => resolve(signal ?? code ?? 1));
      child.once("error", (error) => resolve(error.message));
    });
    this.listening = new Promise((resolve, reject) => {
      void this.ended.then((how) => reject(new Error(`the broker ended with ${how}`)));
      if (output !== null) {
        createInterface({ input: output }).on("line", (line) => {
          const event = listeningOf(line);
          if (event !== undefined) {
            resolve(event);
          }
        });
      }
    });
    // Not everybody waits for it.
    this.listening.catch(() => undefined);
  }

  get pid(): number {
    return this.#child.pid ?? -1;
  }

  /** Seconds of CPU used so far; undefined where the system does not tell. */
  async cpuSeconds(): Promise<number | undefined> {
    try {
      const stat = await readFile(`/proc/${this.pid}/stat`, "utf8");
      // The second field is the name in parentheses, which may hold spaces.
      const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
      return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
    } catch {
      // Not Linux, or the process is gone: the figure is left out.
      return undefined;
    }
  }

  async stop(): Promise<void> {
    await stopChild(this.#child, STOP_TIMEOUT_MS);
    await this.ended;
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }
}

function listeningOf(line: string): Listening | undefined {
  try {
    const event: unknown = JSON.parse(line);
    if (typeof event === "object" && event !== null && "url" in event) {
      return event as unknown as Listening;
    }
  } catch {
    // Not the line we wait for.
  }
  return undefined;
}
