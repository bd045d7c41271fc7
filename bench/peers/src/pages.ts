// Gives every contender's page cache the same kind of memory: pages that have just been used.
//
// A virtual machine may return free memory to its host. The next use of such a page costs several
// times as much, so a turn's rate would depend on what the turns before it have freed.

import { spawnSync } from "node:child_process";
import { closeSync, openSync, rmSync, writeSync } from "node:fs";
import { freemem } from "node:os";
import { join } from "node:path";

/** The kernel gives a write of this size the same blocks of memory as a large batch. */
const BLOCK = new Uint8Array(256 * 1024);
/** A turn that writes more reuses the pages that its server's retention has freed. */
const BYTES_MAX = 1.5 * 1024 ** 3;

/** The line by which a benchmark's output names the method. */
export const PAGES_NOTE = "page cache: every turn writes to reused pages, and nothing is evicted";

/**
 * Writes all dirty pages to the disk, so that no turn pays for an earlier one. Then fills as many
 * pages as the turn may write, with a file in `directory`, and frees them again.
 */
export function preparePages(directory: string, bytes: number): void {
  spawnSync("sync");
  const path = join(directory, `pages-${process.pid}`);
  const file = openSync(path, "w");
  rmSync(path);
  try {
    for (let left = Math.min(bytes, BYTES_MAX, freemem() / 2); left > 0;) {
      left -= writeSync(file, BLOCK);
    }
  } finally {
    closeSync(file);
  }
}
