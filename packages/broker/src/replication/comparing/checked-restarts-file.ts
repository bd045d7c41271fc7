// The file `checked-restarts` names the run of each other broker with which all logs here agree.
// A missing, old or damaged file names too few, so it can only cause needless comparisons.

import type { MetadataImage } from "@millrace/controller";
import type { NodeId } from "@millrace/protocol";
import type { FileSystem } from "@millrace/runtime";
import { CHECKED_RESTARTS_FILE, readTextIfPresent, replaceFile } from "@millrace/storage";

/** Returns the file's line for each broker but this one. */
export function runLines({ brokers }: MetadataImage, self: NodeId): ReadonlyMap<NodeId, string> {
  const others = [...brokers.values()].filter(({ nodeId }) => nodeId !== self);
  return new Map(others.map(({ incarnationId, nodeId }) => [nodeId, `${nodeId} ${incarnationId}`]));
}

export class CheckedRestartsFile {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  #lines: ReadonlySet<string>;

  private constructor(fileSystem: FileSystem, directory: string, text: string) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
    this.#lines = new Set(text.split("\n"));
  }

  /** Never rejects. The broker's own checks report a disk that cannot be read. */
  static async open(fileSystem: FileSystem, directory: string): Promise<CheckedRestartsFile> {
    const path = `${directory}/${CHECKED_RESTARTS_FILE}`;
    const text = await readTextIfPresent(fileSystem, path).catch(() => undefined);
    return new CheckedRestartsFile(fileSystem, directory, text ?? "");
  }

  has(line: string): boolean {
    return this.#lines.has(line);
  }

  /** Writes only if a line is new. */
  async store(lines: readonly string[]): Promise<void> {
    if (!lines.every((line) => this.has(line))) {
      const content = `${lines.join("\n")}\n`;
      const file = { directory: this.#directory, name: CHECKED_RESTARTS_FILE, content };
      await replaceFile(this.#fileSystem, file);
      this.#lines = new Set(lines);
    }
  }
}
