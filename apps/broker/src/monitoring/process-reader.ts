// Reads the process's and the disk's metrics, for the broker's statistics. Reading is cheap: the
// disk and the open files are asked for on the side, at most every ten seconds.

import { readdir, statfs } from "node:fs/promises";
import { PerformanceObserver, performance } from "node:perf_hooks";
import type { ProcessFigures } from "@millrace/broker";
import { LoopDelay } from "./loop-delay.js";

/** Linux and macOS list the process's own files there. */
const OPEN_FILES = "/dev/fd";
const DISK_INTERVAL_MS = 10_000;

export class ProcessReader {
  readonly #dataDirectory: string;
  readonly #loopStalls: () => number;
  readonly #delay = new LoopDelay();
  readonly #collections: PerformanceObserver;
  readonly #gc = { count: 0, ms: 0 };
  #utilization = performance.eventLoopUtilization();
  #disk = { diskFreeBytes: -1, diskCapacityBytes: -1, diskReservedBytes: 0 };
  #openFiles = -1;
  #diskAskedAtMs = Number.NEGATIVE_INFINITY;

  constructor(dataDirectory: string, loopStalls: () => number) {
    this.#dataDirectory = dataDirectory;
    this.#loopStalls = loopStalls;
    this.#collections = new PerformanceObserver((list) => {
      for (const { duration } of list.getEntries()) {
        this.#gc.count += 1;
        this.#gc.ms += duration;
      }
    });
    this.#collections.observe({ entryTypes: ["gc"] });
  }

  read(): ProcessFigures {
    this.#askDisk();
    const { system, user } = process.cpuUsage();
    const utilization = performance.eventLoopUtilization();
    const since = performance.eventLoopUtilization(utilization, this.#utilization);
    this.#utilization = utilization;
    const { heapUsed, rss } = process.memoryUsage();
    return {
      nodeVersion: process.versions.node,
      startedAtMs: Math.round(performance.timeOrigin),
      cpuSeconds: (system + user) / 1e6,
      residentBytes: rss,
      heapUsedBytes: heapUsed,
      loopDelayP99Ms: this.#delay.takeP99Ms(since.utilization),
      loopUtilization: since.utilization,
      loopStalls: this.#loopStalls(),
      gcCount: this.#gc.count,
      gcSeconds: this.#gc.ms / 1000,
      openFiles: this.#openFiles,
      ...this.#disk,
    };
  }

  stop(): void {
    this.#delay.stop();
    this.#collections.disconnect();
  }

  #askDisk(): void {
    if (performance.now() - this.#diskAskedAtMs < DISK_INTERVAL_MS) {
      return;
    }
    this.#diskAskedAtMs = performance.now();
    readdir(OPEN_FILES).then(
      // One of them is the folder, open to be read.
      ({ length }) => {
        this.#openFiles = length - 1;
      },
      () => undefined,
    );
    statfs(this.#dataDirectory).then(
      (status) => {
        const { bavail, bfree, blocks } = status;
        // Blocks are counted in `frsize`, which only recent versions of Node report.
        const bsize = (status as { frsize?: number }).frsize || status.bsize;
        this.#disk = {
          diskFreeBytes: bavail * bsize,
          diskCapacityBytes: blocks * bsize,
          diskReservedBytes: (bfree - bavail) * bsize,
        };
      },
      () => {
        // The first start makes the directory after the first question.
        this.#diskAskedAtMs = Number.NEGATIVE_INFINITY;
      },
    );
  }
}
