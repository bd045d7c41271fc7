// The faults of one disk, on a file of any kind.

import type { Random } from "@millrace/runtime";
import type { SimNode } from "@millrace/simulation";
import { type FaultKind, pick } from "./plan.js";

type Disk = SimNode["disk"];

/** A disk at an earlier time. */
export interface OldCopy {
  readonly image: ReturnType<Disk["snapshot"]>;
  readonly files: ReadonlyMap<string, Uint8Array>;
}

const BLOCK_BYTES = 4096;
/** The last batch of a log, or the last frame of a journal, lies within this many bytes. */
const TAIL_BYTES = 70;

export const copyOf = (disk: Disk): OldCopy => ({
  image: disk.snapshot(),
  files: new Map(disk.paths().map((path) => [path, disk.peek(path)])),
});

/** Returns a file's kind, such as `orders .log` or `commit-journal-`. */
function kindOf(path: string): string {
  const [, , first = "", name] = path.split("/");
  const owner = first === "__cluster_metadata-0" ? "metadata" : "partition";
  return name === undefined ? first.replace(/\d$/, "") : `${owner} ${name.replace(/^\d+/, "")}`;
}

/** Files with records or epochs are drawn more often, because the others can be rebuilt. */
const weightOf = (kind: string): number => (/\.log$|journal|epoch/.test(kind) ? 6 : 1);

/** Draws a kind of file, and returns some or all of the files of that kind. */
function drawFiles(random: Random, disk: Disk): { kind: string; paths: readonly string[] } {
  const all = disk.paths().filter((path) => disk.peek(path).length > 0);
  const kinds = [...new Set(all.map(kindOf))].flatMap((kind) =>
    Array.from({ length: weightOf(kind) }, () => kind),
  );
  const kind = pick(random, kinds);
  const paths = all.filter((path) => kindOf(path) === kind);
  // One file of each directory, mostly its last: a fault that meets all partitions tries more.
  const last = new Map(paths.map((path) => [path.slice(0, path.lastIndexOf("/")), path]));
  return { kind, paths: random.below(4) === 0 ? [pick(random, paths)] : [...last.values()] };
}

function drawPosition(random: Random, size: number): number {
  const isInTail = random.below(2) === 0;
  return isInTail ? size - 1 - random.below(Math.min(size, TAIL_BYTES)) : random.below(size);
}

interface Target {
  readonly random: Random;
  readonly disk: Disk;
  readonly path: string;
  readonly old: OldCopy;
}

const fileFaults: Record<Exclude<FaultKind, "none" | "old directory">, (target: Target) => void> = {
  "flipped bit": ({ disk, path, random }) =>
    disk.flipBit(path, 8 * drawPosition(random, disk.peek(path).length) + random.below(8)),
  "zeroed block": ({ disk, path, random }) => {
    const block = Math.floor(drawPosition(random, disk.peek(path).length) / BLOCK_BYTES);
    disk.corrupt(path, { position: block * BLOCK_BYTES, length: BLOCK_BYTES });
  },
  "unreadable block": ({ disk, path, random }) =>
    disk.makeUnreadable(path, drawPosition(random, disk.peek(path).length)),
  "short file": ({ disk, path, random }) => {
    const bytes = disk.peek(path);
    disk.replaceContent(path, bytes.subarray(0, drawPosition(random, bytes.length)));
  },
  "missing file": ({ disk, path }) => disk.loseFile(path),
  "old file": ({ disk, old, path }) =>
    disk.replaceContent(path, old.files.get(path) ?? new Uint8Array(0)),
};

/** Gives the disk of a stopped broker the fault. Returns the kind of file that has it. */
export function damage(fault: FaultKind, target: Omit<Target, "path">): string {
  const { disk, old, random } = target;
  if (fault === "none") {
    return "no file";
  }
  if (fault === "old directory") {
    disk.restore(old.image);
    return "all files";
  }
  const { kind, paths } = drawFiles(random, disk);
  for (const path of paths) {
    fileFaults[fault]({ ...target, path });
  }
  return kind;
}
