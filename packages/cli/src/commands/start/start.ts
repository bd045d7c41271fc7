// `millrace start`: a broker in the foreground. The server package does the work and defines the
// options; here is what a terminal shows.

import { hostname } from "node:os";
import type { Logger } from "@millrace/runtime";
import {
  addServerOptions,
  createPinoLogger,
  leaveFirstUser,
  type RunningServer,
  readServerSettings,
  serverFlags,
  startServer,
} from "@millrace/server";
import { claimProcess } from "@millrace/server/internal";
import { DEFAULT_BOOTSTRAP, type Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonLine } from "../../terminal/json.js";
import { startError } from "./start-error.js";

/**
 * Returns the steps with which a client reaches a secure broker. The password is shown by the start
 * that made it, and never again.
 */
function accessSteps({ fingerprint, firstUser }: RunningServer): (readonly [string, string])[] {
  const steps: (readonly [string, string])[] = [];
  if (fingerprint !== undefined) {
    const plain = fingerprint.replaceAll(":", "").toLowerCase();
    steps.push([`export MILLRACE_FINGERPRINT=${plain}`, "its authority"]);
  }
  if (firstUser !== undefined) {
    const { password, username } = firstUser;
    const login = `export MILLRACE_USER=${username} MILLRACE_PASSWORD=${password}`;
    steps.push([login, "shown this once: keep it"]);
  }
  return steps;
}

function printBanner(context: CommandContext, server: RunningServer): void {
  const { terminal } = context;
  const { colors } = terminal;
  const isDefault = server.url === DEFAULT_BOOTSTRAP;
  // Installed in a folder, the command has no name of its own.
  const program = context.env["npm_command"] === "exec" ? "npx --no-install millrace" : "millrace";
  const steps = [
    ...(isDefault ? [] : [[`export MILLRACE_BOOTSTRAP=${server.url}`, "where it is"] as const]),
    ...accessSteps(server),
    [`${program} topics create greetings`, "a topic"] as const,
    [`${program} produce greetings`, "type records"] as const,
    [`${program} consume greetings --from earliest`, "read them"] as const,
  ];
  const width = Math.max(...steps.map(([text]) => text.length));
  terminal.out(
    [
      "",
      `  ${colors.bold("Millrace")} serves at ${colors.bold(colors.green(server.url))}`,
      `  ${colors.dim("data in")} ${server.dataDirectory}  ${colors.dim(`cluster ${server.clusterId}, node ${server.nodeId}`)}`,
      ...(server.dashboardUrl === undefined || server.fingerprint !== undefined
        ? []
        : [`  ${colors.dim("dashboard at")} ${colors.green(server.dashboardUrl)}`]),
      "",
      ...(server.fingerprint === undefined
        ? ["  In another terminal:"]
        : [`  In another terminal; on another machine with wss://${hostname()}:${server.port}:`]),
      ...steps.map(
        ([text, comment]) =>
          `    ${colors.cyan(text.padEnd(width))}  ${colors.dim(`# ${comment}`)}`,
      ),
      ...(server.fingerprint === undefined
        ? []
        : [
            "",
            "  Browsers do not trust the broker's own CA. For the dashboard and for web pages, start",
            "  it with a public certificate (--tls-cert, --tls-key), or put a proxy that has one before it.",
          ]),
      "",
      `  ${colors.dim("Ctrl-C stops the broker; everything acknowledged is on disk.")}`,
      "",
    ].join("\n"),
  );
}

async function announce(
  context: CommandContext,
  server: RunningServer,
  { asJson, logger }: { readonly asJson: boolean; readonly logger: Logger },
): Promise<void> {
  const { terminal } = context;
  const { url, host, port, clusterId, nodeId, dataDirectory } = server;
  if (asJson || !terminal.isTerminal) {
    await leaveFirstUser(server, logger);
  }
  if (asJson) {
    const event = { event: "listening", url, host, port, clusterId, nodeId, dataDirectory };
    terminal.out(jsonLine({ ...event, pid: process.pid }));
  } else if (terminal.isTerminal) {
    printBanner(context, server);
  }
}

function whenAborted(signal: AbortSignal): Promise<undefined> {
  return new Promise((resolve) => {
    if (signal.aborted) {
      resolve(undefined);
    }
    signal.addEventListener("abort", () => resolve(undefined), { once: true });
  });
}

async function start(
  context: CommandContext,
  values: Readonly<Record<string, unknown>>,
): Promise<void> {
  const settings = await readServerSettings(serverFlags(values), context.env, (warning) =>
    context.terminal.note(`warning: ${warning}`),
  );
  // With a banner on the terminal, a log line about the same is one too many.
  const isQuiet = context.terminal.isTerminal && values["json"] !== true;
  const logger = createPinoLogger({
    level: settings.logLevel ?? (isQuiet ? "warn" : "info"),
    ...(settings.logFormat === undefined ? {} : { format: settings.logFormat }),
  });
  try {
    claimProcess();
    const server = await startServer({ ...settings, logger, signal: context.signal });
    await announce(context, server, { asJson: values["json"] === true, logger });
    const failure = await Promise.race([whenAborted(context.signal), server.failed]);
    if (failure !== undefined) {
      throw failure;
    }
    logger.info({}, "stopping");
    await server.stop();
    logger.info({}, "stopped");
  } catch (error) {
    // A broker that still waited for other nodes ends with the same code as one that served.
    if (!context.signal.aborted) {
      throw await startError(error, settings);
    }
  }
}

export const startCommand: Definition = (command) =>
  command
    .with(addServerOptions)
    .jsonOption('print {"event":"listening","url":...} on one line when it serves')
    .examples([
      "millrace start",
      "millrace start --port 0 --json --data-dir /var/lib/millrace",
      "millrace start --secure",
      "millrace start --topics topics.json --set num.partitions=3",
    ])
    .runs(start);
