// The disk of a benchmark: its speed by itself, and its free space.

import { closeSync, fdatasyncSync, openSync, rmSync, statfsSync, writeSync } from "node:fs";
import { join } from "node:path";
import { round } from "@millrace/tests/statistics";

const BLOCK_BYTES = 1024 * 1024;
const FREE_BYTES_MIN = 5e9;
const CHECK_INTERVAL_MS = 500;

/** Ends the process when the disk is nearly full. The exit stops the servers, and deletes their data. */
export function exitBeforeFullDisk(directory: string): void {
  setInterval(() => {
    const { bavail, bsize } = statfsSync(directory);
    if (bavail * bsize < FREE_BYTES_MIN) {
      console.error(`stopping, because ${directory} has less than ${FREE_BYTES_MIN / 1e9} GB free`);
      process.exit(1);
    }
  }, CHECK_INTERVAL_MS).unref();
}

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
