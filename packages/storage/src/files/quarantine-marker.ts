// Says that a log is damaged. The broker writes it beside the log when it finds the damage, because
// the next start might not find it: a start trusts what was synced. Or it might take the damage for
// a torn end, if the recovery point was lost meanwhile. The marker is removed when the log is
// repaired, and when a follower restarts the log.

import type { FileSystem } from "@millrace/runtime";
import { readTextIfPresent, removeIfPresent, replaceFile } from "./files.js";
import { QUARANTINE_FILE } from "./segment-name.js";

/** Why the log was quarantined; undefined when it was not. */
export async function readQuarantine(
  fileSystem: FileSystem,
  directory: string,
): Promise<string | undefined> {
  const text = await readTextIfPresent(fileSystem, `${directory}/${QUARANTINE_FILE}`);
  return text === undefined ? undefined : text.trim() || "damage was found before";
}

/** Durable when it resolves. */
export async function storeQuarantine(
  fileSystem: FileSystem,
  directory: string,
  damage: string,
): Promise<void> {
  await replaceFile(fileSystem, { directory, name: QUARANTINE_FILE, content: `${damage}\n` });
}

/** Durable when it resolves. */
export async function removeQuarantine(fileSystem: FileSystem, directory: string): Promise<void> {
  if (await removeIfPresent(fileSystem, `${directory}/${QUARANTINE_FILE}`)) {
    await fileSystem.syncDirectory(directory);
  }
}
