// A broker process in a scratch directory, for benchmarks that measure it from outside.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BrokerProcess } from "@millrace/tests/broker-process";
import { type ProcessFigures, processFigures } from "@millrace/tests/proc";

export interface ScratchBrokerOptions {
  /** The parent of the scratch directory, on the disk to measure. Default: the temporary directory. */
  readonly parent?: string | undefined;
  /** Entries of the broker's configuration file. */
  readonly config?: Readonly<Record<string, string>> | undefined;
  /** Further flags of `millrace start`. */
  readonly flags?: readonly string[] | undefined;
  /** The built command line. Default: this checkout's. */
  readonly cli?: string | undefined;
}

export class ScratchBroker implements AsyncDisposable {
  readonly url: string;
  readonly pid: number;
  readonly dataDirectory: string;
  readonly #process: BrokerProcess;
  readonly #scratch: string;

  private constructor(process: BrokerProcess, scratch: string) {
    this.#process = process;
    this.#scratch = scratch;
    this.url = process.url;
    this.pid = process.pid;
    this.dataDirectory = join(scratch, "data");
  }

  static async start(options: ScratchBrokerOptions = {}): Promise<ScratchBroker> {
    const { cli, config = {}, flags = [], parent = tmpdir() } = options;
    const scratch = mkdtempSync(join(parent, "millrace-bench-"));
    const settings = Object.entries(config).flatMap(([key, value]) => ["--set", `${key}=${value}`]);
    try {
      const process = await BrokerProcess.start({
        cli,
        dataDirectory: join(scratch, "data"),
        arguments: ["--log-level=error", ...settings, ...flags],
        showsLog: true,
      });
      return new ScratchBroker(process, scratch);
    } catch (error) {
      rmSync(scratch, { recursive: true, force: true });
      throw error;
    }
  }

  figures(): ProcessFigures {
    return processFigures(this.pid);
  }

  /** Stops the broker and removes its directory. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process.kill("SIGTERM");
    rmSync(this.#scratch, { recursive: true, force: true, maxRetries: 3 });
  }
}
