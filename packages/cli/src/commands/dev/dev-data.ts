// Where `millrace dev` keeps its data: in the project's folder, out of its repository. The folder
// may hold the user's own files, which are neither deleted nor changed nor hidden from git.

import { existsSync } from "node:fs";
import { mkdir, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { KEYRING_FILE, RESTORE_PLAN_FILE } from "@millrace/broker";
import { FileError } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { hideFromGit } from "@millrace/server/internal";
import { clearDataDirectory, findFalsePartition } from "@millrace/storage";
import { CliError } from "../../cli-error.js";

/** Kafka's data directories have the same layout, so only the content of this file tells. */
async function isMillraces(directory: string): Promise<boolean> {
  const path = join(directory, "meta.properties");
  return existsSync(path) && (await readFile(path, "utf8")).includes("millrace.");
}

/** @throws CliError while a broker uses the directory */
async function clear(directory: string): Promise<void> {
  const { fileSystem } = createNodeRuntime();
  const lock = await fileSystem.lockDirectory(directory).catch((error: unknown) => {
    if (error instanceof FileError && error.code === "LOCKED") {
      throw new CliError(`--fresh deleted nothing, because a broker is using ${directory}.`, {
        hint: "Stop that broker, or name another folder with --data-dir.",
      });
    }
    throw error;
  });
  try {
    await clearDataDirectory(fileSystem, directory, [KEYRING_FILE, RESTORE_PLAN_FILE]);
  } finally {
    await lock.release();
  }
}

/** @throws CliError for a folder of the user's that the broker would set aside as a stray partition */
async function assertNoFalsePartition(directory: string): Promise<void> {
  const name = await findFalsePartition(createNodeRuntime().fileSystem, directory);
  if (name !== undefined) {
    throw new CliError(`The broker would take ${join(directory, name)} for a partition.`, {
      hint: "Move that folder, or name another one with --data-dir.",
    });
  }
}

/** Returns the broker's data directory in `folder`. `isFresh` deletes the data of earlier runs. */
export async function prepareData(
  folder: string,
  isFresh: boolean,
  note: (text: string) => void,
): Promise<string> {
  const directory = join(folder, "data");
  if (await isMillraces(folder)) {
    note(
      `${folder} has the data of millrace start, which dev leaves alone. Its own are in ${directory}.`,
    );
  }
  if (existsSync(directory)) {
    await assertNoFalsePartition(directory);
  }
  await mkdir(folder, { recursive: true });
  if (!(await hideFromGit(folder))) {
    await mkdir(directory, { recursive: true });
    await hideFromGit(directory);
  }
  if (isFresh && existsSync(directory)) {
    if (await isMillraces(directory)) {
      await clear(directory);
      note(`--fresh has deleted all topics, groups and settings in ${directory}.`);
    }
    const kept = (await readdir(directory)).filter((name) => !name.startsWith("."));
    if (kept.length > 0) {
      const names = kept.length === 1 ? kept[0] : `${kept[0]} and ${kept.length - 1} more`;
      note(`--fresh deletes only the data of earlier runs, and leaves ${names} in ${directory}.`);
    }
  }
  return directory;
}
