// Checks a data directory, or one partition's, without writing anything and without a lock. A
// running broker changes the files under it: what one look finds counts when a second one finds it,
// too.

import { splitPath } from "@millrace/runtime";
import { isFileError } from "../files/files.js";
import { parsePartitionDirectory, RECOVERY_POINT_FILE } from "../files/segment-name.js";
import { loadStoredOffsets, type StoredOffsets } from "../files/stored-offsets.js";
import { salvaging } from "../files/unreadable.js";
import { journaledPlaces } from "../journal/journal-reader.js";
import { type InspectRuntime, openDirectoryAtRest } from "./log-at-rest.js";
import {
  type Finding,
  LogVerifier,
  type LogVerifierOptions,
  type VerifiedLog,
} from "./verify-log.js";

/** Looks at a log whose files are renamed or removed faster than they are read. */
const LOOKS_MAX = 10;

export interface VerifyOptions {
  /** A data directory, or a partition's in it. */
  readonly path: string;
  /**
   * Called with the number of log bytes read since the last call. An error that it throws ends the
   * work.
   */
  readonly onProgress?: ((bytes: number) => void) | undefined;
}

export type VerifyItem =
  | { readonly kind: "finding"; readonly finding: Finding }
  | { readonly kind: "log"; readonly log: VerifiedLog };

/** Yields each log behind what was found in it; those that had to be looked at again come last. */
export async function* verifyDirectory(
  given: InspectRuntime,
  { path, onProgress = () => undefined }: VerifyOptions,
): AsyncGenerator<VerifyItem, void, undefined> {
  const runtime = salvaging(given);
  const whole = path.replace(/(?<=.)\/+$/, "");
  const { name, parent } = splitPath(whole);
  const isPartition =
    parsePartitionDirectory(name) !== undefined && !(await isDataDirectory(runtime, whole));
  const root = isPartition ? parent : whole;
  // All of the commit journal is read only for a second look.
  const stored = await loadStoredOffsets(runtime.fileSystem, root);
  const offsets = { ...stored, journaledEpochs: new Map() };
  const names = isPartition ? [name] : await logNames(runtime, root, offsets);
  const suspects: { readonly directory: string; readonly found: readonly Finding[] }[] = [];
  for (const one of names) {
    const directory = `${root}/${one}`;
    const { log, findings } = await look({ runtime, directory, offsets, onProgress });
    if (findings.length > 0) {
      suspects.push({ directory, found: findings });
    } else if (log !== undefined) {
      yield { kind: "log", log };
    }
  }
  const fresh = suspects.length === 0 ? offsets : await openDirectoryAtRest(runtime, root);
  let journaled: ReadonlyMap<string, number> | undefined;
  for (const { directory, found } of suspects) {
    const { log, findings } = await look({ runtime, directory, offsets: fresh, onProgress });
    for (const finding of findings.filter((one) => found.some((other) => isSame(one, other)))) {
      journaled ??= await journaledPlaces(runtime, root);
      yield { kind: "finding", finding: afterKill(finding, journaled) };
    }
    if (log !== undefined) {
      yield { kind: "log", log };
    }
  }
}

/** Whatever its name: `backup-2026` could be a partition's. */
async function isDataDirectory({ fileSystem }: InspectRuntime, path: string): Promise<boolean> {
  try {
    const entries = await fileSystem.readDirectory(path);
    return entries.some(({ kind, name }) => kind === "directory" || name === RECOVERY_POINT_FILE);
  } catch (error) {
    if (isFileError(error, "NOT_FOUND")) {
      return false;
    }
    throw error;
  }
}

/** Bytes that look torn or corrupt may be whole in the commit journal. */
function afterKill(finding: Finding, journaled: ReadonlyMap<string, number>): Finding {
  const from = journaled.get(finding.path) ?? Infinity;
  return finding.position === undefined || finding.position < from
    ? finding
    : {
        ...finding,
        severity: "hint",
        problem: `the commit journal holds bytes from ${from} on. If the broker was killed, start it once, and verify the log then`,
      };
}

/** Those whose files are gone, too. */
async function logNames(
  { fileSystem }: InspectRuntime,
  path: string,
  offsets: StoredOffsets,
): Promise<string[]> {
  const found = (await fileSystem.readDirectory(path))
    .filter((entry) => entry.kind === "directory" && parsePartitionDirectory(entry.name))
    .map(({ name }) => name);
  return [...new Set([...found, ...offsets.names])].sort();
}

interface Look {
  readonly log: VerifiedLog | undefined;
  readonly findings: readonly Finding[];
}

async function look(options: LogVerifierOptions): Promise<Look> {
  for (let attempt = 1; ; attempt++) {
    const verifier = new LogVerifier(options);
    try {
      return { log: await verifier.run(), findings: verifier.findings };
    } catch (error) {
      if (!isFileError(error, "NOT_FOUND") || attempt === LOOKS_MAX) {
        throw error;
      }
    }
  }
}

function isSame(left: Finding, right: Finding): boolean {
  return (
    left.path === right.path && left.position === right.position && left.problem === right.problem
  );
}
