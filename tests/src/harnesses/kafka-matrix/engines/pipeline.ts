// Runs an engine that turns numbers into records, kills the broker half way, and demands each number once.

import { deepStrictEqual } from "node:assert";
import { spawn } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { silentLogger } from "@millrace/runtime";
import { type ConsumerRecord, Millrace } from "millrace";
import { scratchFolder } from "../../../support/command/scratch.js";
import { BrokerProcess } from "../../../support/process/broker-process.js";
import type { Command } from "../install.js";

const STEPS = 20;
const STEP_RECORDS = 100;
const STEP_MS = 200;
const RETRY_TIMEOUT_MS = 300_000;
/** A repeated record would arrive within this time after the last one. */
const SETTLE_MS = 5_000;
const LOG_LENGTH_MAX = 4_000;

export interface Pipeline {
  readonly output: string;
  /** Returns the engine's command, which runs in `folder`. */
  prepare(place: { client: Millrace; broker: string; folder: string }): Promise<Command>;
  /** Is repeated until it resolves, once the engine's process runs. */
  configure?(): Promise<void>;
  feed(numbers: readonly number[], client: Millrace): unknown;
  numberOf(record: ConsumerRecord): number;
}

const numbersFrom = (first: number, length: number): number[] =>
  Array.from({ length }, (_, index) => first + index);

class Engine implements Disposable {
  readonly #child: ReturnType<typeof spawn>;
  #log = "";

  constructor([program, ...parameters]: Command, cwd: string) {
    this.#child = spawn(program, parameters, { cwd });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.on("data", (chunk: Buffer) => {
        this.#log = (this.#log + chunk.toString()).slice(-LOG_LENGTH_MAX);
      });
    }
  }

  /** Repeats the attempt while it rejects and the engine runs. */
  async eventually(attempt: () => unknown): Promise<void> {
    for (const endMs = performance.now() + RETRY_TIMEOUT_MS; ; await sleep(1_000)) {
      try {
        await attempt();
        return;
      } catch (error) {
        if (this.#child.exitCode !== null || performance.now() > endMs) {
          throw new Error(`${String(error)}\n${this.#log}`);
        }
      }
    }
  }

  [Symbol.dispose](): void {
    this.#child.kill("SIGKILL");
  }
}

async function demandEachOnce(client: Millrace, pipeline: Pipeline, count: number): Promise<void> {
  await using consumer = client.consumer({ topics: pipeline.output, from: "earliest" });
  const found: number[] = [];
  for await (const record of consumer.records({ until: "end" })) {
    found.push(pipeline.numberOf(record));
  }
  found.sort((one, other) => one - other);
  const problem = `${found.length} records have ${new Set(found).size} of ${count} numbers`;
  deepStrictEqual(found, numbersFrom(0, count), problem);
}

export async function runThroughKill(pipeline: Pipeline): Promise<void> {
  const [dataDirectory, folder] = [scratchFolder("broker"), scratchFolder("engine")];
  let broker = await BrokerProcess.start({ dataDirectory });
  const { port, url } = broker;
  try {
    await using client = new Millrace({ bootstrap: url, logger: silentLogger });
    const command = await pipeline.prepare({ client, broker: `127.0.0.1:${port}`, folder });
    await pipeline.feed(numbersFrom(0, STEP_RECORDS), client);
    using engine = new Engine(command, folder);
    await engine.eventually(() => pipeline.configure?.());
    await engine.eventually(() => demandEachOnce(client, pipeline, STEP_RECORDS));
    for (let step = 1; step < STEPS; step++) {
      await sleep(STEP_MS);
      await pipeline.feed(numbersFrom(step * STEP_RECORDS, STEP_RECORDS), client);
      if (step === STEPS / 2) {
        await broker.kill();
        broker = await BrokerProcess.start({ dataDirectory, port });
      }
    }
    await engine.eventually(() => demandEachOnce(client, pipeline, STEPS * STEP_RECORDS));
    await sleep(SETTLE_MS);
    await demandEachOnce(client, pipeline, STEPS * STEP_RECORDS);
  } finally {
    await broker.kill();
  }
}
