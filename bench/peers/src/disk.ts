// The speed of the disk by itself, which is printed beside a server's speed.

import { closeSync, fdatasyncSync, openSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import { round } from "@millrace/tests/statistics";

const BLOCK_BYTES = 1024 * 1024;

/** Appends blocks to a file in the directory, syncs each, and returns 10^6 bytes a second. */
export function diskMegabytesPerSecond(directory: string, seconds: number): number {
  const path = join(directory, `disk-baseline-${process.pid}`);
  const block = new Uint8Array(BLOCK_BYTES).map((_, index) => (index * 31) & 0xff);
  const file = openSync(path, "w");
  try {
    const startMs = performance.now();
    let bytes = 0;
    while (performance.now() - startMs < seconds * 1000) {
      bytes += writeSync(file, block);
      fdatasyncSync(file);
    }
    return round(bytes / 1000 / (performance.now() - startMs), 1);
  } finally {
    closeSync(file);
    rmSync(path, { force: true });
  }
}
