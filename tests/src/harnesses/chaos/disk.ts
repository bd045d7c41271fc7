// The disk under a broker: a directory whose changes the preloaded library notes, so that a power cut takes back what was not synced.
// What is done here happens while the broker is down, unless it says otherwise.

import { execFileSync, spawnSync } from "node:child_process";
import {
  cpSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { Prng } from "@millrace/simulation";
import { loseAtRandom, loseEverything, type Tree } from "../../support/power-cut/disk-image.js";
import { cutPower, readTree, shimEnvironment } from "../../support/power-cut/real-disk.js";

/** Of a disk that can become full. It is memory. */
const MEBIBYTES = 512;
/** What metadata are made of; without them a broker asks its operator. */
const METADATA = "__cluster_metadata-0";

export interface DiskOptions {
  readonly directory: string;
  /** Of the preloaded library; undefined: the power stays on. */
  readonly shim: string | undefined;
  readonly canBeFull: boolean;
  readonly random: Prng;
}

export class Disk {
  readonly #options: DiskOptions;
  /** One for each process since the last cut. */
  #journals: string[] = [];
  #processes = 0;
  /** What was there when the first of them began. */
  #before: Tree = new Map();
  #failingSync: number | undefined;

  constructor(options: DiskOptions) {
    this.#options = options;
    if (options.canBeFull) {
      mkdirSync(options.directory, { recursive: true });
      this.#mount("-t", "tmpfs", "-o", `size=${MEBIBYTES}m`, "disk");
    }
  }

  /** Of the next process that uses it. */
  environment(): Readonly<Record<string, string>> {
    const { directory, shim } = this.#options;
    if (shim === undefined) {
      return {};
    }
    const journal = `${directory}.journal-${++this.#processes}`;
    this.#journals.push(journal);
    const failSync = this.#failingSync;
    this.#failingSync = undefined;
    const common = { library: shim, directory, journal };
    return shimEnvironment(failSync === undefined ? common : { ...common, failSync });
  }

  /** One of the next process's first syncs will fail. */
  failSync(): void {
    this.#failingSync = 1 + this.#options.random.below(500);
  }

  /** What no sync covers is lost, or some of it. */
  cutPower(): void {
    const { directory, random } = this.#options;
    const loss = random.chance(0.5) ? loseEverything : loseAtRandom(() => random.float());
    cutPower({ directory, journals: this.#journals, before: this.#before, loss });
    this.#restart();
  }

  /** The broker gets an empty disk. */
  wipe(): void {
    const { directory } = this.#options;
    for (const name of readdirSync(directory)) {
      rmSync(join(directory, name), { recursive: true });
    }
    this.#restart();
  }

  /** A partition's folder is gone, or one file in it. */
  loseFiles(): void {
    const { random } = this.#options;
    const folder = this.#somePartition();
    if (folder === undefined) {
      return;
    }
    const files = readdirSync(folder);
    const file = random.chance(0.5) ? files[random.below(files.length)] : undefined;
    rmSync(file === undefined ? folder : join(folder, file), { recursive: true });
    this.#restart();
  }

  /** A bit of a log has changed. */
  flipBit(): void {
    const { random } = this.#options;
    const folder = this.#somePartition();
    if (folder === undefined) {
      return;
    }
    const segments = readdirSync(folder).filter((name) => name.endsWith(".log"));
    const path = join(folder, segments[random.below(segments.length)] ?? "");
    const bytes = readFileSync(path);
    if (bytes.length > 0) {
      const position = random.below(bytes.length);
      bytes[position] = (bytes[position] ?? 0) ^ (1 << random.below(8));
      writeFileSync(path, bytes);
    }
    this.#restart();
  }

  /** While the broker runs: there is no room for another page. */
  fill(): void {
    const { bsize, blocks, bfree } = statfsSync(this.#options.directory);
    const usedKibibytes = ((blocks - bfree) * bsize) / 1_024;
    // The broker may have written more since.
    const isDone = [0, 64, 512, 4_096].some((more) =>
      this.#mount("-o", `remount,size=${usedKibibytes + more}k`),
    );
    if (!isDone) {
      throw new Error("the disk grows faster than it can be filled");
    }
  }

  makeRoom(): void {
    this.#mount("-o", `remount,size=${MEBIBYTES}m`);
  }

  /** Memory goes with the run: files take the place of a disk that could become full. */
  end(): void {
    const { canBeFull, directory } = this.#options;
    if (canBeFull) {
      const copy = `${directory}-copy`;
      cpSync(directory, copy, { recursive: true, filter: (path) => !lstatSync(path).isSocket() });
      execFileSync("umount", ["--lazy", directory]);
      rmSync(directory, { recursive: true });
      renameSync(copy, directory);
    }
  }

  /** From now on everything that is there is durable. */
  #restart(): void {
    for (const journal of this.#journals) {
      rmSync(journal, { force: true });
    }
    this.#journals = [];
    this.#before = this.#options.shim === undefined ? new Map() : readTree(this.#options.directory);
  }

  /** Undefined: the disk has none, since its broker was drained. */
  #somePartition(): string | undefined {
    const { directory, random } = this.#options;
    const names = readdirSync(directory, { withFileTypes: true })
      .filter((entry) => entry.isDirectory() && /-\d+$/.test(entry.name) && entry.name !== METADATA)
      .map(({ name }) => name);
    const name = names[random.below(names.length)];
    return name && join(directory, name);
  }

  #mount(...options: string[]): boolean {
    return spawnSync("mount", [...options, this.#options.directory]).status === 0;
  }
}
