// Stores what a start finds wrong with a log, before the start removes the evidence.

import { readDoubt, storeDoubt } from "../files/doubt-marker.js";
import { isFileError } from "../files/files.js";
import { DOUBT_FILE } from "../files/segment-name.js";
import type { LogServices } from "../state/log-state.js";
import type { StorageRuntime } from "../storage-config.js";

interface FoundIn {
  readonly directory: string;
  readonly environment: { readonly runtime: StorageRuntime; readonly services: LogServices };
}

/** A full disk does not fail the start. */
export async function storeFinding(
  { directory, environment: { runtime, services } }: FoundIn,
  store: () => Promise<void>,
): Promise<void> {
  try {
    await services.reserve.useAll(store);
  } catch (error) {
    if (!isFileError(error, "STORAGE_FULL")) {
      throw error;
    }
    runtime.logger.error({ directory, error }, "the next start must find the damage again");
  }
}

/** The evidence that a log has lost its end, from this start or an earlier one. */
export class Doubt {
  evidence: string | undefined;
  readonly #log: FoundIn;

  private constructor(log: FoundIn, evidence: string | undefined) {
    this.#log = log;
    this.evidence = evidence;
  }

  /** @param names the files in the log's directory */
  static async load(log: FoundIn, names: readonly string[]): Promise<Doubt> {
    const { fileSystem } = log.environment.runtime;
    const isStored = names.includes(DOUBT_FILE);
    return new Doubt(log, isStored ? await readDoubt(fileSystem, log.directory) : undefined);
  }

  async found(evidence: string): Promise<void> {
    const { directory, environment } = this.#log;
    this.evidence ??= evidence;
    await storeFinding(this.#log, () =>
      storeDoubt(environment.runtime.fileSystem, directory, evidence),
    );
  }
}
