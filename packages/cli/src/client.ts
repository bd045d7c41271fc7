// How a command gets to a broker: one cluster client, a first response (so that a missing broker is
// told at once, not after many retries), a word about what it waits for, and an orderly end.

import { ClusterClient, nearestOf } from "@millrace/client-core";
import { isMillraceError, pasteable, reasonOf } from "@millrace/protocol";
import { DialError, retry } from "@millrace/runtime";
import { CliError } from "./cli-error.js";
import { asOperator, clientAccess, isFull } from "./client-access.js";
import type { ClientOptions } from "./command.js";
import type { CommandContext } from "./context.js";
import { exitCodes } from "./exit-codes.js";
import { RequestWatch } from "./request-watch.js";
import { Waiting } from "./terminal/waiting.js";

/** Dialing and the first response together. */
const CONNECT_TIMEOUT_MS = 5_000;
/** How long a broker may take to start: scripts call it right before. */
const STARTING_MS_MAX = 30_000;
const STARTING_RETRY_MS = 100;

/**
 * Connects, runs `use`, and closes the client, whatever happens. `waiting` reports why a request is
 * repeated.
 */
export async function withClient<Result>(
  context: CommandContext,
  options: ClientOptions & { readonly movesRecords?: boolean },
  use: (client: ClusterClient, waiting: Waiting) => Promise<Result>,
): Promise<Result> {
  const { signal, terminal } = context;
  const access = clientAccess(context);
  const client = new ClusterClient({
    // Such a command can run for days, so it takes none of the slots for operators.
    ...(options.movesRecords ? access : asOperator(access)),
    bootstrap: options.bootstrap,
    clientId: "millrace-cli",
    connectTimeoutMs: CONNECT_TIMEOUT_MS,
  });
  let isConnected = false;
  const requests = new RequestWatch();
  const lookout = () => requests.obstacle();
  const waiting = new Waiting(terminal, { asJson: options.json === true, lookout, signal });
  try {
    await firstAnswer(client, signal);
    isConnected = true;
    return await use(client, waiting);
  } catch (error) {
    if (isConnected || !isSpacedPasswordRefused(context, error)) {
      throw await withSuggestion(client, error);
    }
  } finally {
    waiting.stop();
    requests.stop();
    await client.close();
  }
  return withClient(withTrimmedPassword(context), options, use);
}

/**
 * Spaces around a password may be part of it, or left there by an editor or by `echo` in cmd.exe.
 */
function isSpacedPasswordRefused({ defaults: { auth } }: CommandContext, error: unknown): boolean {
  const isRefused = isMillraceError(error) && error.code === "SASL_AUTHENTICATION_FAILED";
  return isRefused && auth !== undefined && "password" in auth && /^ | $/.test(auth.password);
}

function withTrimmedPassword(context: CommandContext): CommandContext {
  const { auth } = context.defaults;
  const trimmed = auth && "password" in auth ? { ...auth, password: auth.password.trim() } : auth;
  return { ...context, defaults: { ...context.defaults, auth: trimmed } };
}

/**
 * A broker that is there but does not serve yet is waited for; one that is not there is told at
 * once.
 */
async function firstAnswer(client: ClusterClient, signal: AbortSignal): Promise<void> {
  const { clock } = client.runtime;
  // No connection is open during a pause, so the timer must keep the process alive.
  const wait = (delayMs: number): Promise<void> =>
    new Promise((resolve) => clock.setTimer(delayMs, resolve, { keepsAlive: true }));
  const pacing = { clock, wait, pause: STARTING_RETRY_MS, limitMs: STARTING_MS_MAX };
  const ask = (): Promise<unknown> =>
    client.request("any", "describeCluster", {}, { timeoutMs: CONNECT_TIMEOUT_MS, signal });
  // The broker may fail at this moment, and another one answers.
  const askAgain = (error: unknown): Promise<unknown> =>
    isMillraceError(error) && error.code === "NETWORK_EXCEPTION" ? ask() : Promise.reject(error);
  try {
    await retry({ ...pacing, signal, isRetriable: isUnready }, () => ask().catch(askAgain));
  } catch (error) {
    if (!isUnready(error)) {
      throw error;
    }
    throw new CliError(reasonOf(error), {
      code: "CONNECTION_FAILED",
      exitCode: exitCodes.UNREACHABLE,
      hint: isFull(Object(error).cause)
        ? "`millrace cluster health` still gets in, and `millrace top` shows who is connected."
        : "A broker of a cluster starts when most of the others are there: its log says what it waits for.",
      cause: error,
    });
  }
}

const isUnready = (error: unknown): boolean =>
  isMillraceError(error) && error.cause instanceof DialError && error.cause.status === 503;

/**
 * An unknown topic or group is told with the one that was probably meant; any other error stays as
 * it is.
 */
export async function withSuggestion(client: ClusterClient, error: unknown): Promise<unknown> {
  if (!isMillraceError(error)) {
    return error;
  }
  const { code, details } = error;
  const isGroup = code === "GROUP_ID_NOT_FOUND";
  const name = details?.[isGroup ? "groupId" : "topic"];
  if ((!isGroup && code !== "UNKNOWN_TOPIC_OR_PARTITION") || typeof name !== "string") {
    return error;
  }
  const { Admin } = await import("@millrace/client-admin");
  const admin = new Admin({ client });
  const names = isGroup
    ? admin.listGroups().then((groups) => groups.map(({ groupId }) => groupId))
    : admin.listTopics().then((topics) => topics.map((topic) => topic.name));
  const known = await names.catch((): string[] => []);
  if (!isGroup && known.includes(name)) {
    // It is the partition that is unknown.
    return error;
  }
  const meant = nearestOf(name, known);
  const create = String(details["createCommand"] ?? pasteable`millrace topics create ${name}`);
  const next = isGroup
    ? "`millrace groups list` shows what there is."
    : `\`${create}\` creates it; \`millrace topics list\` shows what there is.`;
  const hint = meant === undefined ? next : `Did you mean ${meant}?`;
  const text = `There is no ${isGroup ? "group" : "topic"} ${name}.`;
  return new CliError(text, { code, hint, cause: error });
}
