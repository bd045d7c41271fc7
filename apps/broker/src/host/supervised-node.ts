// Keeps one further node of `--nodes` running in a process of its own.

import { type ChildProcess, fork } from "node:child_process";
import type { Health } from "@millrace/broker";
import type { Logger } from "@millrace/runtime";
import { NodeExitedError } from "../exit-codes.js";
import { keepRunning } from "../internal/keep-running.js";
import { stopChild } from "../internal/stop-child.js";
import type { ServerSettings } from "../settings/server-options.js";
import { type FromNode, SUPERVISED_ARGUMENT, type ToNode } from "./messages.js";

/** A node that reports nothing for this long counts as down. */
const SILENCE_MS = 5_000;
/** A node that reports nothing for this long is killed and restarted. */
export const HUNG_SECONDS = 15;
const STOP_TIMEOUT_MS = 60_000;

export class SupervisedNode {
  readonly port: number | undefined;
  /** Rejects if the node ends before it has served once. */
  readonly started: Promise<void>;
  readonly #settings: ServerSettings;
  readonly #program: URL;
  readonly #stopping = new AbortController();
  readonly #metricsWaits = new Map<number, (text: string) => void>();
  readonly #ended: Promise<void>;
  #process: ChildProcess | undefined;
  #report: { readonly health: Health; readonly atMs: number } | undefined;
  #nodeId = -1;
  #nextId = 0;
  #onStarted: (() => void) | undefined;

  constructor(settings: ServerSettings, program: URL, logger: Logger) {
    this.port = settings.port;
    this.#settings = settings;
    this.#program = program;
    const served = new Promise<void>((resolve) => {
      this.#onStarted = resolve;
    });
    const kept = keepRunning({
      signal: this.#stopping.signal,
      run: () => this.#run(),
      onEnd: (error, delayMs) => {
        if (this.#onStarted !== undefined) {
          throw error;
        }
        logger.error({ reason: error.message, delayMs }, "a node has ended; restarting it");
      },
    });
    this.started = Promise.race([served, kept]);
    this.#ended = kept.catch(() => undefined);
  }

  /** Known once the node has started. */
  get nodeId(): number {
    return this.#nodeId;
  }

  /** Undefined while the node is down. */
  get health(): Health | undefined {
    const report = this.#report;
    return report && performance.now() - report.atMs < SILENCE_MS ? report.health : undefined;
  }

  /** Resolves with an empty text while the node is down. */
  metrics(withPartitions: boolean): Promise<string> {
    if (this.health === undefined) {
      return Promise.resolve("");
    }
    const id = this.#nextId++;
    return new Promise((resolve) => {
      const done = (text: string): void => {
        clearTimeout(timer);
        this.#metricsWaits.delete(id);
        resolve(text);
      };
      const timer = setTimeout(done, SILENCE_MS, "");
      this.#metricsWaits.set(id, done);
      this.#send({ kind: "metrics", id, withPartitions });
    });
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    if (this.#process !== undefined) {
      await stopChild(this.#process, STOP_TIMEOUT_MS);
    }
    await this.#ended;
  }

  /** Resolves when the process has ended. */
  #run(): Promise<NodeExitedError> {
    const child = fork(this.#program, [SUPERVISED_ARGUMENT], {
      stdio: ["ignore", "ignore", "inherit", "ipc"],
      execArgv: [],
      // Ctrl-C reaches only the supervisor, which stops the nodes in order.
      detached: true,
    });
    this.#process = child;
    this.#send({ kind: "start", settings: this.#settings });
    let reason: string | undefined;
    // Ticks are counted instead of time, so a pause of this process or of the machine kills no node.
    let silentSeconds = 0;
    const watchdog = setInterval(() => {
      silentSeconds += 1;
      if (silentSeconds >= HUNG_SECONDS) {
        reason = `it hung for ${HUNG_SECONDS} seconds, and was killed`;
        child.kill("SIGKILL");
      }
    }, 1_000);
    child.on("message", (message: FromNode) => {
      silentSeconds = 0;
      if (message.kind === "health") {
        this.#report = { health: message.health, atMs: performance.now() };
        this.#nodeId = message.health.nodeId;
        this.#onStarted?.();
        this.#onStarted = undefined;
      } else if (message.kind === "metrics") {
        this.#metricsWaits.get(message.id)?.(message.text);
      } else if (message.kind === "failure") {
        reason = message.reason;
      }
    });
    return new Promise((resolve) => {
      child.on("error", (error) => {
        reason = error.message;
      });
      child.once("close", (code, signal) => {
        clearInterval(watchdog);
        this.#report = undefined;
        const cause = reason ?? `its process ended with ${signal ?? code}`;
        resolve(new NodeExitedError(`the node on port ${this.port}: ${cause}`, code));
      });
    });
  }

  /** The end of the process reports a channel that has closed. */
  #send(message: ToNode): void {
    this.#process?.send(message, () => undefined);
  }
}
