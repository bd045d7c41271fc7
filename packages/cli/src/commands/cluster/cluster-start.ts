// `millrace cluster start`: several brokers on one machine, each in a process and a directory of
// its own. Those that die are started again. Ctrl-C ends all of them.

import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type OwnAuthority, ownAuthority, serverExitCodes } from "@millrace/server";
import { hideFromGit, keepRunning } from "@millrace/server/internal";
import { BrokerProcess, type Listening } from "../../broker-process.js";
import { CliError } from "../../cli-error.js";
import type { Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseCount } from "../../parse.js";
import { jsonLine } from "../../terminal/json.js";
import { StartLog } from "./start-log.js";

const SECRET_FILE = "cluster-secret";
/** Another start would end the same way. */
const { USAGE, CANNOT_LISTEN, DATA_DIRECTORY } = serverExitCodes;
const hopeless = [USAGE, CANNOT_LISTEN, DATA_DIRECTORY];

interface StartOptions {
  readonly brokers: number;
  readonly port: string;
  readonly dataDir: string;
  readonly topics?: string;
  readonly set?: readonly string[];
  readonly secure?: boolean;
  readonly json?: boolean;
}

/** Made once: a cluster that is started again needs the same. */
async function secretFile(directory: string): Promise<string> {
  const path = join(directory, SECRET_FILE);
  await mkdir(directory, { recursive: true });
  await hideFromGit(directory);
  try {
    await readFile(path);
  } catch {
    await writeFile(path, `${randomBytes(32).toString("base64")}\n`, { mode: 0o600 });
  }
  return path;
}

/** One broker, for as long as the cluster runs. */
class KeptBroker {
  /** Resolves when it serves for the first time. */
  readonly listening: Promise<Listening>;
  /** Rejects when another start would not help. */
  readonly ended: Promise<void>;
  readonly #stopping = new AbortController();
  #process: BrokerProcess | undefined;

  constructor(log: StartLog, name: string, parameters: readonly string[]) {
    let onListening: (listening: Listening) => void;
    this.listening = new Promise((resolve) => {
      onListening = resolve;
    });
    this.ended = keepRunning({
      signal: this.#stopping.signal,
      run: () => {
        this.#process = new BrokerProcess(parameters, (line) => log.add(`${name} | ${line}`));
        this.#process.listening.then(onListening, () => undefined);
        return this.#process.ended;
      },
      onEnd(how) {
        const exitCode = hopeless.find((code) => code === how);
        if (exitCode !== undefined) {
          throw new CliError(`${name} cannot start; its log above says why`, { exitCode });
        }
        log.add(`${name} ended with ${how}; it is started again`);
      },
    });
  }

  get pid(): number {
    return this.#process?.pid ?? -1;
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#process?.stop();
  }
}

async function startCluster(context: CommandContext, options: StartOptions): Promise<void> {
  const { signal, terminal } = context;
  const [count, port] = [options.brokers, Number(options.port)];
  if (!(Number.isInteger(count) && count >= 1 && count <= 100)) {
    throw new CliError("--brokers takes a whole number from 1 to 100");
  }
  if (!(Number.isInteger(port) && port >= 1 && port + count <= 65_536)) {
    throw new CliError("--port takes the first of the brokers' ports, from 1 to 65535");
  }
  const secret = await secretFile(options.dataDir);
  const authority = options.secure ? await authorityIn(options.dataDir) : undefined;
  const scheme = authority === undefined ? "ws" : "wss";
  const urls = Array.from({ length: count }, (_, index) => `${scheme}://127.0.0.1:${port + index}`);
  const log = new StartLog(count, (line) => terminal.note(line));
  const brokers = urls.map((_, index) => {
    const name = `node-${index}`;
    return new KeptBroker(log, name, [
      ...["--port", String(port + index), "--data-dir", join(options.dataDir, name)],
      ...["--node-id", String(index)],
      ...["--cluster-secret-file", secret, "--join", urls.join(",")],
      ...["--log-level", "warn", "--log-format", "text"],
      ...(authority === undefined ? [] : tlsParameters(authority)),
      ...(options.topics === undefined ? [] : ["--topics", options.topics]),
      ...(options.set ?? []).flatMap((entry) => ["--set", entry]),
    ]);
  });
  const failed = Promise.race(brokers.map(({ ended }) => ended));
  const aborted = new Promise<void>((resolve) => {
    signal.addEventListener("abort", () => resolve(), { once: true });
  });
  try {
    const nodes = Promise.all(
      brokers.map(async (broker) => ({ ...(await broker.listening), pid: broker.pid })),
    );
    const started = await Promise.race([nodes, failed, aborted]);
    if (started !== undefined) {
      log.started();
      announce(context, started, { ...options, fingerprint: authority?.fingerprint });
    }
    await Promise.race([failed, aborted]);
  } catch (error) {
    log.release();
    throw error;
  } finally {
    terminal.note("stopping all brokers");
    // The first has the metadata, which the others ask to let go of their partitions.
    const [first, ...others] = brokers;
    await Promise.all(others.map((broker) => broker.stop()));
    await first?.stop();
  }
}

/** One for all brokers: so clients need one fingerprint. */
const authorityIn = (dataDirectory: string): Promise<OwnAuthority> =>
  ownAuthority({ dataDirectory, hosts: [], nowMs: Date.now() });

const tlsParameters = ({ paths: { certificate, key } }: OwnAuthority): readonly string[] => [
  "--secure",
  ...["--tls-cert", certificate],
  ...["--tls-key", key],
];

/**
 * Returns the steps with which a client reaches a secure cluster. The broker that made the first
 * user has left its password in a file.
 */
function accessSteps(
  nodes: readonly Listening[],
  { dataDir, fingerprint }: Announced,
): readonly string[] {
  const password = nodes
    .map(({ nodeId }) => join(dataDir, `node-${nodeId}`, "admin.password"))
    .find((path) => existsSync(path));
  return [
    ...(fingerprint === undefined ? [] : [`export MILLRACE_FINGERPRINT=${fingerprint}`]),
    ...(password === undefined
      ? []
      : [`export MILLRACE_USER=admin MILLRACE_PASSWORD_FILE=${password}`]),
  ];
}

interface Announced extends Pick<StartOptions, "dataDir" | "json"> {
  readonly fingerprint: string | undefined;
}

function announce(
  { terminal }: CommandContext,
  nodes: readonly (Listening & { pid: number })[],
  options: Announced,
): void {
  const bootstrap = nodes.map(({ url }) => url).join(",");
  if (options.json) {
    const clusterId = nodes[0]?.clusterId;
    const brokers = nodes.map(({ url, nodeId, pid }) => ({ nodeId, url, pid }));
    const { fingerprint } = options;
    terminal.out(jsonLine({ event: "listening", clusterId, bootstrap, fingerprint, brokers }));
    return;
  }
  const { bold, dim, green } = terminal.colors;
  terminal.out(
    [
      "",
      `  ${bold("Millrace")} serves with ${nodes.length} brokers. In another terminal:`,
      "",
      `    ${green(`export MILLRACE_BOOTSTRAP=${bootstrap}`)}`,
      ...accessSteps(nodes, options).map((step) => `    ${green(step)}`),
      "    millrace cluster health",
      "",
      `  ${dim(`Kill one and see: ${nodes.map(({ nodeId, pid }) => `node ${nodeId} is process ${pid}`).join(", ")}.`)}`,
      `  ${dim("Ctrl-C stops all of them; everything acknowledged is on disk.")}`,
      "",
    ].join("\n"),
  );
}

export const clusterStartCommand: Definition = (command) =>
  command
    .option("--brokers <count>", "how many", parseCount, 3)
    .option("-p, --port <number>", "port of the first; the others follow", "9092")
    .option(
      "-d, --data-dir <path>",
      "directory of the data, with one below it for each",
      "./millrace-cluster",
    )
    .option("--topics <file>", "JSON file of topics to create")
    .option("--secure", "with TLS, users and ACLs, as `millrace start --secure`")
    .option("-s, --set <key=value...>", "broker configuration, for all of them")
    .jsonOption('print {"event":"listening","bootstrap":...} on one line when all serve')
    .examples([
      "millrace cluster start",
      "millrace cluster start --secure",
      "millrace cluster start --brokers 5 --port 9200 --set num.partitions=12",
    ])
    .runs(startCluster);
