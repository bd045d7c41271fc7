// The parts that the commands which read an object store share.

import { stat } from "node:fs/promises";
import { resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { Shortfall } from "@millrace/broker";
import {
  type ObjectStore,
  ObjectStoreError,
  type OpenObjectStore,
  type ServerRuntime,
  silentLogger,
} from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { Argument, Option } from "commander";
import { CliError, systemErrorCode, usageError } from "../../cli-error.js";
import type { ClientOptions } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import { parsePastMoment } from "../../parse.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { RetryingStore } from "./retrying-store.js";

export interface Source {
  readonly store: ObjectStore;
  readonly runtime: ServerRuntime;
}

export interface SourceOptions {
  readonly cluster?: string | undefined;
  readonly at?: number | undefined;
}

export const urlArgument = (): Argument =>
  new Argument("[url]", "s3://BUCKET/PREFIX or a directory (default: ask the running broker)");

export const clusterOption = (): Option =>
  new Option("--cluster <id>", "the cluster, if the store has the backups of several");

export const atOption = (): Option =>
  new Option("--at <time>", "the newest backup up to this time (default: the newest)").argParser(
    parsePastMoment,
  );

/** Asks the running cluster where its backups are. */
export function ownStore(context: CommandContext, options: ClientOptions) {
  return withAdmin(context, options, async (admin) => {
    const { url } = await admin.backups.status({ signal: context.signal });
    if (url === null) {
      const hint = "Start it with --set remote.storage.url=URL, or name a store.";
      throw usageError("The broker makes no backups.", hint);
    }
    return { url, cluster: (await admin.describeCluster({ signal: context.signal })).clusterId };
  });
}

/** A store lists a missing directory as empty, which would hide a typo or a missing mount. */
async function requireDirectory(path: string): Promise<void> {
  try {
    await stat(path);
  } catch (error) {
    if (systemErrorCode(error) !== "ENOENT") {
      throw error;
    }
    throw new CliError(`cannot read backups: ${escapeControls(path)} does not exist`, {
      exitCode: exitCodes.NO_INPUT,
      hint: "Name a directory on this machine, file:///PATH or s3://BUCKET/PREFIX.",
    });
  }
}

export async function withSource<T>(
  { signal, terminal }: CommandContext,
  url: string,
  work: (source: Source) => Promise<T>,
): Promise<T> {
  const runtime = createNodeRuntime({ logger: silentLogger });
  const open = runtime.openObjectStore as OpenObjectStore;
  try {
    const storeUrl = url.includes("://") ? url : pathToFileURL(resolve(url)).href;
    const store = await open(storeUrl, signal);
    if (storeUrl.startsWith("file:")) {
      await requireDirectory(fileURLToPath(storeUrl));
    }
    const onOutage = ({ message }: ObjectStoreError): void =>
      terminal.note(`The object store fails; retrying: ${escapeControls(message)}`);
    // A directory's failure is no short fault.
    const isDirectory = storeUrl.startsWith("file:");
    return await work({
      store: isDirectory ? store : new RetryingStore(store, { signal, onOutage }),
      runtime,
    });
  } catch (error) {
    signal.throwIfAborted();
    throw error instanceof ObjectStoreError ? new CliError(escapeControls(error.message)) : error;
  }
}

export function shortfallText(shortfall: Shortfall): string {
  const { endOffset, isIncomplete, offset, partition, reason, topic } = shortfall;
  if (shortfall.isHarmless) {
    return escapeControls(`${topic}-${partition} can be restored whole, although ${reason}`);
  }
  if (isIncomplete) {
    return escapeControls(
      `${topic}-${partition} is incomplete, and ends before offset ${offset}: ${reason}`,
    );
  }
  const range = `from offset ${offset} ${endOffset === undefined ? "on" : `to ${endOffset - 1}`}`;
  return escapeControls(`${topic}-${partition} lacks the records ${range}: ${reason}`);
}

export const timeText = (timeMs: number): string => new Date(timeMs).toISOString();
