// `millrace dev`: a broker for development in the project's folder, demo records on a key, and a
// program beside it that ends with it. Where a Millrace runs already, that one is used.

import { developmentConfig } from "@millrace/broker";
import { Producer } from "@millrace/client-producer";
import { createPinoLogger, type RunningServer, startServer } from "@millrace/server";
import { stopChild } from "@millrace/server/internal";
import { spawn } from "cross-spawn";
import { CliError, systemErrorCode } from "../../cli-error.js";
import type { Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import { jsonLine } from "../../terminal/json.js";
import { withAdmin } from "../../with-admin.js";
import { DemoOrders } from "./demo-orders.js";
import { prepareData } from "./dev-data.js";
import { keysFrom } from "./dev-keys.js";
import { findPort, parsePort } from "./dev-port.js";
import { openPage } from "./open-page.js";
import { RecordLines } from "./record-lines.js";

interface DevOptions {
  readonly port: number;
  readonly dataDir: string;
  readonly fresh?: boolean;
  readonly demo?: boolean;
  readonly json?: boolean;
}

async function dev(
  context: CommandContext,
  program: readonly string[],
  options: DevOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const place = await findPort(options.port);
  let server: RunningServer | undefined;
  if (place.isMillrace) {
    terminal.note(`A Millrace runs at port ${place.port} already: it is used, with its own data.`);
    if (options.fresh === true) {
      terminal.note("--fresh deleted nothing. Stop that broker first to start empty.");
    }
  } else {
    if (place.port !== options.port) {
      terminal.note(`Port ${options.port} is taken, so this one listens on ${place.port}.`);
    }
    server = await startServer({
      port: place.port,
      dataDirectory: await prepareData(options.dataDir, options.fresh === true, (text) =>
        terminal.note(text),
      ),
      config: developmentConfig,
      logger: createPinoLogger({ level: "warn" }),
    });
  }
  const url = server?.url ?? `ws://127.0.0.1:${place.port}`;
  const hasKeys = terminal.isInteractive && terminal.isTerminal && program.length === 0;
  const data = server && options.dataDir;
  terminal.out(
    options.json
      ? jsonLine({ event: "ready", url, page: pageOf(url), dataDirectory: data ?? null })
      : banner(context, { url, data, hasKeys }),
  );
  const end = new AbortController();
  const stop = AbortSignal.any([signal, end.signal]);
  try {
    const child = program.length === 0 ? undefined : runProgram(program, url, stop);
    const quit = (): void => end.abort();
    // A program that cannot start or is killed is reported below.
    child?.then(quit, quit);
    const failed = server?.failed.then((error) => {
      end.abort();
      throw error;
    });
    const work = accompany({ ...context, signal: stop }, { url, options, hasKeys, quit }).catch(
      (error: unknown) => {
        // A short program ends before the connection is open.
        if (!end.signal.aborted) {
          throw error;
        }
      },
    );
    await Promise.race([work, ...(failed === undefined ? [] : [failed])]);
    context.exitCode = (await child) ?? context.exitCode;
  } finally {
    end.abort();
    await server?.stop();
  }
}

/** Tells what happens, and does what the keys say, until the end. */
async function accompany(
  context: CommandContext,
  dev: {
    readonly url: string;
    readonly options: DevOptions;
    readonly hasKeys: boolean;
    readonly quit: () => void;
  },
): Promise<void> {
  const { signal, terminal } = context;
  const { dim } = terminal.colors;
  const print = (text: string): void =>
    terminal.out(`${dim(new Date().toTimeString().slice(0, 8))}  ${text}`);
  await withAdmin(context, { bootstrap: dev.url }, async (admin, client) => {
    await using producer = new Producer({ client });
    const demo = new DemoOrders({ admin, producer }, (error) => print(`demo: ${String(error)}`));
    const toggle = async (): Promise<void> =>
      print((await demo.toggle()) ? "demo: 5 records a second" : "demo: stopped");
    const release = dev.hasKeys
      ? keysFrom(terminal.streams.stdin, {
          d: () => void toggle().catch((error: unknown) => print(`demo: ${String(error)}`)),
          o: () => openPage(pageOf(dev.url)),
          q: dev.quit,
        })
      : () => {};
    try {
      if (dev.options.demo === true) {
        await toggle();
      }
      await new RecordLines({ client, admin, signal, print }).run();
    } finally {
      release();
      demo.stop();
    }
  });
}

const pageOf = (url: string): string => url.replace(/^ws/, "http");

function banner(
  { terminal: { colors } }: CommandContext,
  dev: { readonly url: string; readonly data: string | undefined; readonly hasKeys: boolean },
): string {
  const { bold, cyan, dim, green } = colors;
  const data =
    dev.data === undefined
      ? []
      : [`  data      ${dev.data}, kept for the next run (--fresh starts empty)`];
  return [
    "",
    `  ${bold("Millrace")} is ready`,
    `  page      ${bold(green(pageOf(dev.url)))}`,
    `  clients   ${dev.url}`,
    `  kafka     ${new URL(dev.url).host}`,
    ...data,
    ...(dev.hasKeys
      ? [
          `  ${cyan("d")} ${dim("demo records")}   ${cyan("o")} ${dim("open the page")}   ${cyan("q")} ${dim("quit")}`,
        ]
      : []),
    "",
  ].join("\n");
}

/** A terminal may send one of these to the program before this process sees it. */
const TERMINAL_SIGNALS: readonly NodeJS.Signals[] = ["SIGHUP", "SIGINT"];
/** A supervisor that stops both processes sends its SIGTERM to this one within this time. */
const SAME_STOP_MS = 200;

/**
 * Runs the program with the broker's address in its environment, and resolves with its exit code.
 * @throws CliError if a signal kills it, as after a crash
 */
function runProgram(program: readonly string[], url: string, stop: AbortSignal): Promise<number> {
  const [command = "", ...parameters] = program;
  return new Promise((resolve, reject) => {
    // Unlike Node's own, this `spawn` starts a batch file such as `vite.cmd`, and quotes for it.
    const child = spawn(command, parameters, {
      stdio: "inherit",
      env: { ...process.env, MILLRACE_BOOTSTRAP: url },
    });
    const end = (): void => void stopChild(child);
    stop.addEventListener("abort", end, { once: true });
    child.once("error", (error) => reject(startError(command, error)));
    child.once("exit", (code, signal) => {
      stop.removeEventListener("abort", end);
      const fail = (): void =>
        reject(new CliError(`The program ${command} was killed by ${signal}.`));
      if (signal === null || TERMINAL_SIGNALS.includes(signal)) {
        resolve(code ?? 0);
      } else if (signal === "SIGTERM") {
        setTimeout(() => (stop.aborted ? resolve(0) : fail()), stop.aborted ? 0 : SAME_STOP_MS);
      } else {
        fail();
      }
    });
  });
}

/** Explains the two common reasons why a program cannot start. Other errors stay as they are. */
function startError(command: string, error: Error): Error {
  const code = systemErrorCode(error);
  if (code !== "ENOENT" && code !== "EACCES") {
    return error;
  }
  const reason = code === "ENOENT" ? "was not found" : "is not executable";
  return new CliError(`The program ${command} ${reason}.`, {
    code,
    exitCode: exitCodes.NO_INPUT,
    hint: "Name a command on the PATH or an executable file, and give its arguments as separate words: `millrace dev -- node app.mjs`.",
  });
}

export const devCommand: Definition = (command) =>
  command
    .argument(
      "[program...]",
      "a program to run beside the broker, behind --; it finds the broker by MILLRACE_BOOTSTRAP",
    )
    .option(
      "-p, --port <number>",
      "port to listen on; the next free one if it is taken",
      parsePort,
      9092,
    )
    .option("-d, --data-dir <path>", "the data directory", "./.millrace")
    .option("--fresh", "delete the data of earlier runs first")
    .option("--demo", "send demo records from the start")
    .jsonOption('print {"event":"ready","url":...} on one line when it serves')
    .examples(["millrace dev", "millrace dev -- vite", "millrace dev --fresh --demo"])
    .runs(dev);
