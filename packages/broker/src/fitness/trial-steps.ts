// The work of a disk's trial: every operation that a running broker uses, on one small file.

import { type FileSystem, joinPath } from "@millrace/runtime";
import { removeIfPresent, TRIAL_DIRECTORY, writeFully } from "@millrace/storage";
import type { TimedStep } from "./disk-watch.js";

const TRIAL_BYTES = 4096;

/** @throws FileError the error of the first step that fails */
export async function runTrialSteps(
  files: FileSystem,
  dataDirectory: string,
  step: TimedStep,
): Promise<void> {
  const directory = joinPath(dataDirectory, TRIAL_DIRECTORY);
  const [written, renamed] = [joinPath(directory, "written"), joinPath(directory, "renamed")];
  await step(files.createDirectory(directory));
  try {
    // A crash may have left the file behind.
    await step(removeIfPresent(files, written));
    await useFile(files, written, step);
    await step(files.rename(written, renamed));
    await step(files.syncDirectory(directory));
    await step(files.status(renamed));
    await step(files.readFile(renamed));
    await step(files.readDirectory(directory));
    await step(files.availableBytes(directory));
    await step(files.removeFile(renamed));
  } finally {
    await step(files.removeDirectory(directory));
  }
}

async function useFile(files: FileSystem, path: string, step: TimedStep): Promise<void> {
  const bytes = new Uint8Array(TRIAL_BYTES).fill(1);
  const file = await step(files.open(path, "createNew"));
  try {
    await step(writeFully(file, [bytes], 0));
    await step(file.sync());
    await step(file.read(bytes, 0));
    await step(file.size());
    await step(file.truncate(0));
  } finally {
    await step(file.close());
  }
}
