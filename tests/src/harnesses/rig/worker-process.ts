// An application as a process of its own, which a harness can kill, freeze or stop.

import { type ChildProcess, type StdioOptions, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { type Exit, killAtExit } from "../../support/process/broker-process.js";

export class WorkerProcess implements Disposable {
  readonly child: ChildProcess;
  readonly exited: Promise<Exit>;

  constructor(
    program: URL,
    parameters: readonly string[],
    stdio: StdioOptions = ["ignore", "ignore", "inherit"],
  ) {
    this.child = spawn(process.execPath, [fileURLToPath(program), ...parameters], { stdio });
    killAtExit(this.child);
    this.exited = new Promise((resolve) => {
      this.child.once("close", (code, signal) => resolve({ code, signal }));
    });
  }

  /** @throws Error if it has already ended */
  async kill(signal: "SIGINT" | "SIGKILL" | "SIGTERM" = "SIGKILL"): Promise<Exit> {
    if (!this.child.kill(signal)) {
      throw new Error(
        `a worker ended by itself, with ${this.child.exitCode ?? this.child.signalCode}`,
      );
    }
    return await this.exited;
  }

  [Symbol.dispose](): void {
    this.child.kill("SIGKILL");
  }
}
