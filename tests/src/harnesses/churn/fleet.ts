// The workers of a run: started, killed, frozen and stopped by number, each life with a diary of its own.

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { WorkerProcess } from "../rig/worker-process.js";
import type { Diary, Harm, Note } from "./verdict.js";

const program = new URL("./worker.js", import.meta.url);

interface Life {
  readonly worker: number;
  readonly diary: string;
  readonly harms: Harm[];
  readonly process: WorkerProcess;
}

export class Fleet implements Disposable {
  readonly #lives: Life[] = [];
  readonly #url: string;
  readonly #directory: string;
  readonly #current = new Map<number, Life>();

  constructor(url: string, directory: string) {
    this.#url = url;
    this.#directory = directory;
  }

  get running(): readonly number[] {
    return [...this.#current.keys()];
  }

  /** What all of them wrote down, once they have ended. */
  diaries(): Diary[] {
    return this.#lives.map(({ diary, harms, worker }) => ({
      worker,
      harms,
      notes: notesIn(diary),
    }));
  }

  start(worker: number): void {
    const diary = join(this.#directory, `worker-${this.#lives.length}.txt`);
    const life: Life = {
      worker,
      diary,
      harms: [],
      process: new WorkerProcess(program, [this.#url, diary]),
    };
    this.#lives.push(life);
    this.#current.set(worker, life);
  }

  async kill(worker: number): Promise<void> {
    const life = this.#take(worker);
    life.harms.push({ fromMs: Date.now(), toMs: Number.POSITIVE_INFINITY });
    await life.process.kill();
  }

  /** Lets it finish what is under way. */
  async stop(worker: number): Promise<void> {
    await this.#take(worker).process.kill("SIGTERM");
  }

  freeze(worker: number): void {
    const life = this.#current.get(worker);
    if (life !== undefined) {
      life.harms.push({ fromMs: Date.now(), toMs: Number.POSITIVE_INFINITY });
      life.process.child.kill("SIGSTOP");
    }
  }

  thaw(worker: number): void {
    const life = this.#current.get(worker);
    const harm = life?.harms.pop();
    if (life !== undefined && harm !== undefined) {
      life.harms.push({ fromMs: harm.fromMs, toMs: Math.min(harm.toMs, Date.now()) });
      life.process.child.kill("SIGCONT");
    }
  }

  async stopAll(): Promise<void> {
    await Promise.all(this.running.map((worker) => this.stop(worker)));
  }

  [Symbol.dispose](): void {
    for (const life of this.#current.values()) {
      life.process[Symbol.dispose]();
    }
  }

  #take(worker: number): Life {
    const life = this.#current.get(worker);
    if (life === undefined) {
      throw new Error(`worker ${worker} does not run`);
    }
    this.#current.delete(worker);
    return life;
  }
}

function notesIn(diary: string): Note[] {
  // A process may end before it writes anything, and in the middle of a line.
  const lines = existsSync(diary) ? readFileSync(diary, "utf8").split("\n").slice(0, -1) : [];
  return lines.map((line) => {
    const [kind = "", atMs, partition, number = -1] = line.split(" ");
    return { kind, atMs: Number(atMs), partition: Number(partition), number: Number(number) };
  });
}
