// The processes that run a case: Kafka Streams in one JVM, and Millrace from any built checkout.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { killAtExit } from "../../support/process/broker-process.js";
import { fetchJars } from "../kafka-oracle/apache-kafka.js";
import { type Case, KEYS, RECORDS_PER_ROUND } from "./cases.js";

export interface Contender {
  readonly title: string;
  /** Its windows always emit updates, of which the last counts. */
  readonly isKafka: boolean;
  /** Starts a process of the application `name`, which reads the topics `prefix-a` and so on. */
  start(each: Case, name: string, prefix: string): Promise<void>;
  /** Ends all processes. */
  stop(signal: "SIGTERM" | "SIGKILL"): Promise<void>;
}

const pathOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url));

/** It has one instance, which always stops in order. */
export class KafkaStreams implements Contender {
  readonly title = "Kafka Streams";
  readonly isKafka = true;
  readonly #jvm: ChildProcess;
  readonly #answers: AsyncIterator<string>;
  #isRunning = false;

  constructor(port: number, directory: string) {
    const classPath = fetchJars("streams-oracle", "kafka-streams-test-utils");
    const source = pathOf("../../../src/harnesses/streams-load/LoadOracle.java");
    const options = ["-Xmx768M", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", classPath];
    const jvm = spawn("java", [...options, source, `127.0.0.1:${port}`, directory], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    killAtExit(jvm);
    this.#jvm = jvm;
    const lines = createInterface(jvm.stdout);
    this.#answers = lines[Symbol.asyncIterator]();
  }

  async start(each: Case, name: string, prefix: string): Promise<void> {
    const { kafkaGraceMs, operator, sizeMs, steps } = each;
    const shape = [steps.join() || "none", operator, sizeMs, kafkaGraceMs, KEYS, RECORDS_PER_ROUND];
    if (!this.#isRunning) {
      this.#isRunning = true;
      await this.#tell(["start", name, prefix, ...shape].join(" "));
    }
  }

  async stop(): Promise<void> {
    if (this.#isRunning) {
      this.#isRunning = false;
      await this.#tell("stop");
    }
  }

  close(): void {
    this.#jvm.stdin?.end();
  }

  async #tell(command: string): Promise<void> {
    this.#jvm.stdin?.write(`${command}\n`);
    for (
      let line = await this.#answers.next();
      line.value !== "done";
      line = await this.#answers.next()
    ) {
      if (line.done) {
        throw new Error(`Kafka Streams has ended at "${command}"`);
      }
    }
  }
}

export class MillraceStreams implements Contender {
  readonly title: string;
  readonly isKafka = false;
  readonly #url: string;
  readonly #processes = new Set<ChildProcess>();

  constructor(checkout: string, url: string) {
    this.title = checkout;
    this.#url = url;
  }

  async start({ seed }: Case, name: string, prefix: string): Promise<void> {
    const parameters = [pathOf("worker.js"), this.title, this.#url, name, prefix, `${seed}`];
    const child = spawn(process.execPath, parameters, { stdio: ["ignore", "ignore", "inherit"] });
    killAtExit(child);
    this.#processes.add(child);
    child.once("close", () => this.#processes.delete(child));
    await once(child, "spawn");
  }

  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const ended = Array.from(this.#processes, (child) => {
      child.kill(signal);
      return once(child, "close");
    });
    await Promise.all(ended);
  }
}
