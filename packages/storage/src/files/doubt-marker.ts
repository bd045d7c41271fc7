// Says that a log may have lost acknowledged records, although it is whole now. A start writes it
// before it removes the evidence, and it stays until the controller has been told. In the data
// directory itself it stands for every log that uses the commit journal.

import type { FileSystem } from "@millrace/runtime";
import { readTextIfPresent, removeIfPresent, replaceFile } from "./files.js";
import { DOUBT_FILE } from "./segment-name.js";

/** Returns the evidence; undefined without any. */
export async function readDoubt(
  fileSystem: FileSystem,
  directory: string,
): Promise<string | undefined> {
  const text = await readTextIfPresent(fileSystem, `${directory}/${DOUBT_FILE}`);
  return text === undefined ? undefined : text.trim() || "an earlier start found damage";
}

/** Durable when it resolves. */
export async function storeDoubt(
  fileSystem: FileSystem,
  directory: string,
  evidence: string,
): Promise<void> {
  await replaceFile(fileSystem, { directory, name: DOUBT_FILE, content: `${evidence}\n` });
}

/** Durable when it resolves. */
export async function removeDoubt(fileSystem: FileSystem, directory: string): Promise<void> {
  if (await removeIfPresent(fileSystem, `${directory}/${DOUBT_FILE}`)) {
    await fileSystem.syncDirectory(directory);
  }
}
