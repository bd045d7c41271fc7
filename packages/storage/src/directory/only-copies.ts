// Remembers whether a data directory has records that no other broker has. A start needs to know that
// before it can read the metadata.

import { type FileSystem, Mutex } from "@millrace/runtime";
import { exists, removeIfPresent, replaceFile } from "../files/files.js";
import { METADATA_LOG, ONLY_COPIES_FILE, VOTE_FILE } from "../files/segment-name.js";

export class OnlyCopies {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  readonly #turns = new Mutex();
  /** Undefined until this run has written or removed the file. */
  #stored: boolean | undefined;

  constructor(fileSystem: FileSystem, directory: string) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
  }

  /** A controller that has never voted is a single broker. */
  async areHere(isController: boolean): Promise<boolean> {
    const has = (name: string): Promise<boolean> =>
      exists(this.#fileSystem, `${this.#directory}/${name}`);
    return (
      (await has(ONLY_COPIES_FILE)) ||
      (isController && !(await has(`${METADATA_LOG}/${VOTE_FILE}`)))
    );
  }

  store(areHere: boolean): Promise<void> {
    const [directory, name] = [this.#directory, ONLY_COPIES_FILE];
    return this.#turns.run(async () => {
      if (areHere !== this.#stored) {
        this.#stored = undefined;
        await (areHere
          ? replaceFile(this.#fileSystem, { directory, name, content: "" })
          : removeIfPresent(this.#fileSystem, `${directory}/${name}`));
        this.#stored = areHere;
      }
    });
  }
}
