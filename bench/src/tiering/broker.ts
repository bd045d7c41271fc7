// A broker process with a tiered topic, for the measurements in this folder.

import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { BrokerProcess } from "@millrace/tests/broker-process";
import { Millrace } from "millrace";

export const MIB = 1024 * 1024;
export const TOPIC = "history";

export function s3Endpoint(): string {
  const endpoint = process.env["MILLRACE_TEST_S3_ENDPOINT"];
  if (endpoint === undefined) {
    throw new Error("start this program through scripts/test-s3.mjs");
  }
  return endpoint;
}

export class MeasuredBroker implements AsyncDisposable {
  readonly client: Millrace;
  process: BrokerProcess;
  readonly #dataDirectory: string;
  readonly #arguments: readonly string[];

  private constructor(process: BrokerProcess, dataDirectory: string, argv: readonly string[]) {
    this.process = process;
    this.client = new Millrace(process.url);
    this.#dataDirectory = dataDirectory;
    this.#arguments = argv;
  }

  /** The topic keeps one uploaded segment on disk. */
  static async start(settings: Readonly<Record<string, string>>, segmentBytes: number) {
    const dataDirectory = mkdtempSync(join(tmpdir(), "millrace-measure-"));
    const argv = Object.entries(settings).flatMap(([key, value]) => ["--set", `${key}=${value}`]);
    const process = await BrokerProcess.start({ dataDirectory, arguments: argv });
    const broker = new MeasuredBroker(process, dataDirectory, argv);
    const config = {
      "remote.storage.enable": "true",
      "local.retention.bytes": String(segmentBytes),
      "segment.bytes": String(segmentBytes),
    };
    await broker.client.admin().createTopic(TOPIC, { partitions: 1, config });
    return broker;
  }

  /** The size of the topic's files. */
  get localBytes(): number {
    const directory = join(this.#dataDirectory, `${TOPIC}-0`);
    const sizeOf = (name: string) =>
      statSync(join(directory, name), { throwIfNoEntry: false })?.size;
    return readdirSync(directory).reduce((sum, name) => sum + (sizeOf(name) ?? 0), 0);
  }

  async whenLocalBytesBelow(bytes: number): Promise<void> {
    while (this.localBytes >= bytes) {
      await sleep(50);
    }
  }

  /** Returns the milliseconds that the start took. */
  async restart(): Promise<number> {
    await this.process.kill("SIGTERM");
    const startMs = performance.now();
    const options = { dataDirectory: this.#dataDirectory, arguments: this.#arguments };
    this.process = await BrokerProcess.start({ ...options, port: this.process.port });
    return performance.now() - startMs;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.client.close();
    await this.process.kill();
    rmSync(this.#dataDirectory, { recursive: true });
  }
}
