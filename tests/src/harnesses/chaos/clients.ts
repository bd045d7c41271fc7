// The client processes of a round.

import type { ChildProcess } from "node:child_process";
import { openSync, statSync } from "node:fs";
import { join } from "node:path";
import type { HistoryEvent } from "../../support/rules/history.js";
import { WorkerProcess } from "../rig/worker-process.js";
import type { ClientOptions } from "./client.js";
import { readDiary } from "./diary-file.js";

const program = new URL("./client.js", import.meta.url);

interface Client {
  readonly options: ClientOptions;
  readonly process: ChildProcess;
  /** What is wrong with how it ended, if anything. */
  readonly ended: Promise<string | undefined>;
}

export class Clients {
  readonly #common: Pick<ClientOptions, "bootstrap" | "partitions" | "seed">;
  readonly #directory: string;
  /** All there were. */
  readonly #clients: Client[] = [];

  constructor(directory: string, common: Pick<ClientOptions, "bootstrap" | "partitions" | "seed">) {
    this.#directory = directory;
    this.#common = common;
  }

  start(role: ClientOptions["role"], name: string): void {
    const file = (kind: string): string => join(this.#directory, `${name}.${kind}`);
    const options = { ...this.#common, role, name, diary: file("history") };
    const log = openSync(file("log"), "a");
    const { child, exited } = new WorkerProcess(
      program,
      [JSON.stringify(options)],
      ["ignore", log, log, "ipc"],
    );
    const ended = exited.then(({ code, signal }) =>
      code === 0 || signal === "SIGKILL"
        ? undefined
        : `${name} ended with ${signal ?? `exit code ${code}`}: see ${file("log")}`,
    );
    this.#clients.push({ options, process: child, ended });
  }

  /** Of every one there was. */
  names(role: ClientOptions["role"]): readonly string[] {
    return this.#clients.flatMap(({ options }) => (options.role === role ? [options.name] : []));
  }

  /** One that has not begun yet is left alone. Returns whether it was killed. */
  kill(name: string): boolean {
    const client = this.#clients.find(({ options }) => options.name === name);
    const size = client && statSync(client.options.diary, { throwIfNoEntry: false })?.size;
    return (size ?? 0) > 0 && client?.process.kill("SIGKILL") === true;
  }

  /** Tells those that still run to finish. Resolves to what is wrong with how they ended. */
  async finish(role: ClientOptions["role"], message?: readonly number[]): Promise<string[]> {
    const clients = this.#clients.filter(({ options }) => options.role === role);
    for (const { process: child } of clients) {
      if (message !== undefined) {
        child.send(message);
      } else {
        child.kill("SIGTERM");
      }
    }
    const problems = await Promise.all(clients.map(({ ended }) => ended));
    return problems.filter((problem) => problem !== undefined);
  }

  killAll(): void {
    for (const { process: child } of this.#clients) {
      child.kill("SIGKILL");
    }
  }

  /** Senders first, since a value is sent before it is read. */
  history(): HistoryEvent[] {
    const isProducer = ({ options }: Client): number => (options.role === "producer" ? 0 : 1);
    return [...this.#clients]
      .sort((one, other) => isProducer(one) - isProducer(other))
      .flatMap(({ options }) => readDiary(options.diary));
  }
}
