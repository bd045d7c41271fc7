// CPU time and memory of processes, from Linux's /proc.
// In a list of processes, one that is gone counts as zero.

import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";

/** `utime` and `stime` count in these (USER_HZ, 100 on every Linux). */
const TICKS_PER_SECOND = 100;
const MEGABYTE = 1_000_000;

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

/** The fields of /proc/PID/stat from the third on: the second, the name, may hold spaces and parentheses. */
function statFields(pid: number): string[] {
  const stat = readOrEmpty(`/proc/${pid}/stat`);
  return stat === "" ? [] : stat.slice(stat.lastIndexOf(")") + 2).split(" ");
}

/** User and system CPU seconds of these processes so far. */
export function cpuSeconds(pids: readonly number[]): number {
  let ticks = 0;
  for (const pid of pids) {
    const fields = statFields(pid);
    ticks += Number(fields[11] ?? 0) + Number(fields[12] ?? 0);
  }
  return ticks / TICKS_PER_SECOND;
}

const SECTOR_BYTES = 512;

/** The bytes written so far to the device that holds `directory`, by any process. NaN when it has no block device. */
export function deviceWrittenBytes(directory: string): number {
  const { dev } = statSync(directory);
  const device = `${(dev >> 8) & 0xfff}:${(dev & 0xff) | ((dev >> 12) & 0xfff00)}`;
  const fields = readOrEmpty(`/sys/dev/block/${device}/stat`).trim().split(/\s+/);
  return Number(fields[6]) * SECTOR_BYTES;
}

function memoryBytes(pid: number, field: "VmHWM" | "VmRSS"): number {
  const match = new RegExp(`^${field}:\\s+(\\d+) kB`, "m").exec(readOrEmpty(`/proc/${pid}/status`));
  return Number(match?.[1] ?? 0) * 1024;
}

/** The most resident memory since the process started or `resetPeak`. */
export const peakBytes = (pids: readonly number[]): number =>
  pids.reduce((sum, pid) => sum + memoryBytes(pid, "VmHWM"), 0);

export function resetPeak(pids: readonly number[]): void {
  for (const pid of pids) {
    try {
      writeFileSync(`/proc/${pid}/clear_refs`, "5");
    } catch {
      // Another user's, or gone: its peak is then that of its whole life.
    }
  }
}

/** The scheduler's count has nanoseconds; that of `/proc/PID/stat` has only ticks. */
export function threadMicroseconds(pid: number, thread: number): number {
  return Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8"), 10) / 1_000;
}

/** Returns the CPU time of all threads of a process. */
export function cpuMicroseconds(pid: number): number {
  const threads = readdirSync(`/proc/${pid}/task`).map(Number);
  return threads.reduce((sum, thread) => sum + threadMicroseconds(pid, thread), 0);
}

export interface ProcessFigures {
  readonly cpuSeconds: number;
  readonly residentMegabytes: number;
  readonly peakResidentMegabytes: number;
}

export function processFigures(pid: number): ProcessFigures {
  if (statFields(pid).length === 0) {
    throw new Error(`the measured process ${pid} has ended`);
  }
  return {
    cpuSeconds: cpuSeconds([pid]),
    residentMegabytes: memoryBytes(pid, "VmRSS") / MEGABYTE,
    peakResidentMegabytes: peakBytes([pid]) / MEGABYTE,
  };
}

/** Returns what a process has read so far, from files and sockets, whether cached or not. */
export function readMegabytes(pid: number): number {
  return Number(/^rchar: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, "utf8"))?.[1]) / MEGABYTE;
}
