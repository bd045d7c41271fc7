// The process of a further node of `--nodes`. It ends when its supervisor does.

import { once } from "node:events";
import { reasonOf } from "@millrace/protocol";
import { serverExitCodeOf, serverExitCodes } from "../exit-codes.js";
import { claimProcess } from "../internal/own-process.js";
import { onStopRequest } from "../internal/stop-child.js";
import { loggerOf, startServerNode } from "../server.js";
import type { FromNode, ToNode } from "./messages.js";

const HEALTH_INTERVAL_MS = 1_000;

/** A message to a supervisor that has ended is dropped. */
const send = (message: FromNode): Promise<unknown> =>
  new Promise((resolve) => process.send?.(message, resolve));

/** Resolves with the exit code. */
export async function runSupervised(): Promise<number> {
  const stopping = new AbortController();
  const { signal } = stopping;
  const stopped = once(signal, "abort");
  // The supervisor has crashed. An orderly stop would wait for its vote, and would keep the data
  // directory locked against the next start.
  process.on("disconnect", () => process.exit(serverExitCodes.FAILURE));
  for (const event of ["SIGTERM", "SIGINT"]) {
    process.on(event, () => stopping.abort());
  }
  onStopRequest(process, () => stopping.abort());
  // Nothing else keeps the process alive until its settings come.
  process.channel?.ref();
  // The supervisor decides whether a hang-up stops the nodes.
  process.on("SIGHUP", () => {});
  const [first] = (await Promise.race([once(process, "message"), stopped])) as [ToNode | Event];
  if (!("settings" in first)) {
    return serverExitCodes.OK;
  }
  const starting = setInterval(() => void send({ kind: "starting" }), HEALTH_INTERVAL_MS);
  try {
    const { settings } = first;
    claimProcess();
    const node = await startServerNode({ ...settings, signal }, { logger: loggerOf(settings) });
    process.on("message", (message: ToNode) => {
      if (message.kind === "metrics") {
        void node.metrics(message.withPartitions).then((text) => send({ ...message, text }));
      }
    });
    const report = (): void => void send({ kind: "health", health: node.health() });
    clearInterval(starting);
    report();
    setInterval(report, HEALTH_INTERVAL_MS);
    const ended = await Promise.race([stopped, node.failed]);
    if (ended instanceof Error) {
      throw ended;
    }
    await node.stop();
    return serverExitCodes.OK;
  } catch (error) {
    await send({ kind: "failure", reason: reasonOf(error) });
    return serverExitCodeOf(error);
  }
}
