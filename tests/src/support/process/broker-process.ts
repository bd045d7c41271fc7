// A broker as a process of its own, started through the command line's built output, for tests and benchmarks.

import { type ChildProcess, spawn } from "node:child_process";
import { appendFileSync, existsSync } from "node:fs";
import { fileURLToPath } from "node:url";

const ownCli = fileURLToPath(new URL("../../../../packages/cli/dist/main.cjs", import.meta.url));

/** A start takes a second on an idle machine, and can take a minute on a loaded one. */
const START_TIMEOUT_MS = 120_000;

const running = new Set<ChildProcess>();
process.once("exit", () => {
  for (const child of running) {
    child.kill("SIGKILL");
  }
});

/** Keeps a child from outliving this process. */
export function killAtExit(child: ChildProcess): void {
  running.add(child);
  child.once("close", () => running.delete(child));
}

export interface BrokerProcessOptions {
  readonly dataDirectory: string;
  /** 0 (default): a free port. */
  readonly port?: number;
  readonly arguments?: readonly string[];
  /** The built command line. Default: this checkout's. */
  readonly cli?: string | undefined;
  /** What runs it. Default: what runs the caller. */
  readonly program?: string;
  /** A command before it, that becomes it: `nsenter`, for example. */
  readonly through?: readonly string[];
  /** Gets all that it writes to standard error, too. */
  readonly logFile?: string;
  /** Copies its log to the standard error of this process. */
  readonly showsLog?: boolean;
  readonly environment?: Readonly<Record<string, string>>;
  /** Kills it, also while it starts. */
  readonly signal?: AbortSignal;
  /** How long it may take to serve, in milliseconds (default 120,000). */
  readonly startTimeoutMs?: number;
}

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

interface Output {
  /** The end of standard error. */
  text: string;
  stdout: string;
}

export class BrokerProcess {
  readonly url: string;
  readonly port: number;
  /** What it said when it began to listen. */
  readonly listening: Readonly<Record<string, unknown>>;
  /** Settles when the process is gone, however it went. */
  readonly exited: Promise<Exit>;
  readonly #child: ChildProcess;
  readonly #log: Output;

  private constructor(
    child: ChildProcess,
    listening: Record<string, unknown>,
    exited: Promise<Exit>,
    log: Output,
  ) {
    this.#child = child;
    this.listening = listening;
    this.url = String(listening["url"]);
    this.port = Number(new URL(this.url).port);
    this.exited = exited;
    this.#log = log;
  }

  /** Resolves when the broker serves; rejects with its output when it ends or stays silent. */
  static async start(options: BrokerProcessOptions): Promise<BrokerProcess> {
    const { child, exited, log } = spawnBroker(options);
    const line = firstLine(child);
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(
        () => reject(new Error(`the broker did not serve in time:\n${log.text}`)),
        options.startTimeoutMs ?? START_TIMEOUT_MS,
      );
    });
    const gone = exited.then((exit): never => {
      throw new Error(
        `the broker ended with ${exit.code ?? exit.signal} before it served:\n${log.text}`,
      );
    });
    try {
      const listening = JSON.parse(await Promise.race([line, gone, late])) as Record<
        string,
        unknown
      >;
      return new BrokerProcess(child, listening, exited, log);
    } catch (error) {
      child.kill("SIGKILL");
      throw error;
    } finally {
      clearTimeout(timer);
      gone.catch(() => {});
    }
  }

  get pid(): number {
    return this.#child.pid ?? -1;
  }

  /** Everything it wrote to standard error so far (the last 64 KiB). */
  get log(): string {
    return this.#log.text;
  }

  /** Everything it wrote to standard output so far. */
  get stdout(): string {
    return this.#log.stdout;
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Shuts it down in order. */
  stop(): Promise<Exit> {
    return this.kill("SIGTERM");
  }

  async kill(signal: NodeJS.Signals = "SIGKILL"): Promise<Exit> {
    this.#child.kill(signal);
    return await this.exited;
  }
}

/** Starts it and waits for its end: for starts that must fail. A broker that serves is killed. */
export async function runBroker(options: BrokerProcessOptions): Promise<Exit & { output: string }> {
  const { exited, log, child } = spawnBroker(options);
  child.stdout?.on("data", (chunk: Buffer) => {
    log.text += chunk.toString();
    child.kill("SIGKILL");
  });
  const timer = setTimeout(() => child.kill("SIGKILL"), options.startTimeoutMs ?? START_TIMEOUT_MS);
  const exit = await exited;
  clearTimeout(timer);
  return { ...exit, output: log.text };
}

function spawnBroker(options: BrokerProcessOptions): {
  child: ChildProcess;
  exited: Promise<Exit>;
  log: Output;
} {
  const { cli = ownCli } = options;
  if (!existsSync(cli)) {
    throw new Error(`${cli} is missing: run \`npm run build\` first (\`npm test\` does)`);
  }
  const [program = process.execPath, ...before] = [
    ...(options.through ?? []),
    options.program ?? process.execPath,
  ];
  const child = spawn(
    program,
    [
      ...before,
      cli,
      "start",
      "--json",
      "--port",
      String(options.port ?? 0),
      "--data-dir",
      options.dataDirectory,
      ...(options.arguments ?? []),
    ],
    {
      stdio: ["ignore", "pipe", "pipe"],
      env: { ...process.env, ...options.environment },
      killSignal: "SIGKILL",
      ...(options.signal === undefined ? {} : { signal: options.signal }),
    },
  );
  killAtExit(child);
  const log = { text: "", stdout: "" };
  child.stdout?.on("data", (chunk: Buffer) => {
    log.stdout += chunk.toString();
  });
  child.stderr?.on("data", (chunk: Buffer) => {
    log.text = (log.text + chunk.toString()).slice(-65_536);
    if (options.showsLog === true) {
      process.stderr.write(chunk);
    }
    if (options.logFile !== undefined) {
      appendFileSync(options.logFile, chunk);
    }
  });
  const exited = new Promise<Exit>((resolve) => {
    child.once("error", (error) => {
      log.text += `${error.message}\n`;
      resolve({ code: -1, signal: null });
    });
    child.once("close", (code, signal) => resolve({ code, signal }));
  });
  return { child, exited, log };
}

function firstLine(child: ChildProcess): Promise<string> {
  return new Promise((resolve) => {
    let text = "";
    const onData = (chunk: Buffer): void => {
      text += chunk.toString();
      const end = text.indexOf("\n");
      if (end >= 0) {
        child.stdout?.off("data", onData);
        child.stdout?.resume();
        resolve(text.slice(0, end));
      }
    };
    child.stdout?.on("data", onData);
  });
}
