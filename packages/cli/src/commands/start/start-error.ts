// Why `millrace start` did not start, and what to do. When a broker has the port already, the error
// names it.

import { ListenError } from "@millrace/runtime";
import { type ServerSettings, serverDefaults, serverExitCodeOf } from "@millrace/server";
import { CliError } from "../../cli-error.js";
import { describeError } from "../../describe-error.js";

const ANSWER_TIMEOUT_MS = 1_000;

export async function startError(error: unknown, settings: ServerSettings): Promise<CliError> {
  const described = describeError(error);
  const taken = await takenPort(error, settings);
  return new CliError(taken?.message ?? described.message, {
    code: described.code,
    exitCode: serverExitCodeOf(error),
    hint: described.code === "UNEXPECTED" ? undefined : (taken?.hint ?? described.hint),
    cause: error,
  });
}

/** Returns a more precise text when a listener's port is taken, or a broker has the main port. */
async function takenPort(
  error: unknown,
  settings: ServerSettings,
): Promise<{ readonly message?: string; readonly hint: string } | undefined> {
  if (!(error instanceof ListenError) || error.code !== "ADDRESS_IN_USE") {
    return undefined;
  }
  const { listeners = [], port = serverDefaults.port } = settings;
  if (listeners.length > 0 && error.port !== port) {
    return { hint: "Another program listens there; choose another port in --listener." };
  }
  const message = await runningBroker(settings);
  const hint =
    "Use that one, or start another beside it, with a port and a directory of its own: --port N --data-dir DIR";
  return message === undefined ? undefined : { message, hint };
}

/** Undefined when something else has the port. */
async function runningBroker(settings: ServerSettings): Promise<string | undefined> {
  const { host = serverDefaults.host, port = serverDefaults.port } = settings;
  const { parseAddresses } = await import("../doctor/network-steps.js");
  const { askHealth } = await import("../doctor/health-request.js");
  const { judgeAnswer } = await import("../doctor/http-diagnosis.js");
  // A broker on a wildcard address also listens on loopback.
  const url = `ws://${["0.0.0.0", "::"].includes(host) ? serverDefaults.host : host}:${port}`;
  try {
    for (const address of parseAddresses(url)) {
      const { clusterId, nodeId } = judgeAnswer(await askHealth(address, ANSWER_TIMEOUT_MS));
      return `A Millrace broker runs here already, at ${url} (cluster ${clusterId}, node ${nodeId}).`;
    }
  } catch {
    // No broker, or one that does not serve: the port is taken all the same.
  }
  return undefined;
}
