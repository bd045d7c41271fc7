// A newcomer's terminal: an empty folder, a clean environment, commands typed one after the other. What runs until
// Ctrl-C gets a terminal of its own and is interrupted at the end.

import { spawn } from "node:child_process";
import { join } from "node:path";

const HANGS_AFTER_MS = 120_000;

/** Outside the workspace nothing of it may shine through. */
const outside = Object.fromEntries(
  Object.entries(process.env).filter(
    ([name]) => !/^(npm_|NODE_(?!EXTRA_CA_CERTS)|INIT_CWD|MILLRACE_|XDG_)/i.test(name),
  ),
);

export class Shell {
  #running = [];

  /** @param folder an empty one @param environment beside the machine's */
  constructor(folder, environment) {
    this.folder = folder;
    const prefix = join(folder, ".global");
    this.environment = {
      ...outside,
      XDG_CONFIG_HOME: join(folder, ".config"),
      npm_config_prefix: prefix,
      npm_config_audit: "false",
      npm_config_prefer_offline: "true",
      npm_config_fund: "false",
      npm_config_update_notifier: "false",
      PATH: `${join(prefix, "bin")}:${outside.PATH}`,
      ...environment,
    };
  }

  /** Runs it to its end. @param user `uid` and `gid` @returns what it printed @throws with its output when it fails */
  async run(command, user = {}) {
    const { ended } = this.#spawn(command, user);
    const { code, output } = await ended;
    if (code !== 0) {
      throw new Error(`it ended with ${code}:\n${output}`);
    }
    return output;
  }

  /** Starts what runs until Ctrl-C. @returns what it printed until `isReady` */
  async start(command, isReady, user = {}) {
    const started = this.#spawn(command, user);
    this.#running.push(started);
    let hasEnded = false;
    void started.ended.then(() => {
      hasEnded = true;
    });
    const givesUpAtMs = performance.now() + HANGS_AFTER_MS;
    while (!(await isReady(started.output()))) {
      if (hasEnded || performance.now() > givesUpAtMs) {
        throw new Error(`it ${hasEnded ? "ended" : "hangs"}:\n${started.output()}`);
      }
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    return started.output();
  }

  /** @throws with its output if a program that should run until Ctrl-C has failed */
  checkRunning() {
    const failed = this.#running.find(
      ({ child }) => child.exitCode > 0 || child.signalCode !== null,
    );
    if (failed !== undefined) {
      const { exitCode, signalCode, spawnargs } = failed.child;
      throw new Error(
        `${spawnargs.at(-1)} ended with ${exitCode ?? signalCode}:\n${failed.output()}`,
      );
    }
  }

  /** Ctrl-C, or another signal, for all that runs, the last first. */
  async interruptAll(signal = "SIGINT") {
    for (const { child, ended } of this.#running.splice(0).reverse()) {
      if (child.exitCode === null && child.signalCode === null) {
        process.kill(-child.pid, signal);
      }
      await ended;
    }
  }

  #spawn(command, user) {
    const child = spawn("bash", ["-c", command], {
      ...user,
      cwd: this.folder,
      env: this.environment,
      detached: true,
      stdio: ["ignore", "pipe", "pipe"],
    });
    let text = "";
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (chunk) => {
        text += chunk;
      });
    }
    const ended = new Promise((resolve) => {
      child.once("close", (code) => resolve({ code, output: text }));
    });
    return { child, ended, output: () => text };
  }
}
