// The CPU time and the memory of a process, from /proc (Linux).

import { readdirSync, readFileSync } from "node:fs";

const MEGABYTE = 1_000_000;

/** What /proc tells. Bytes and seconds. */
export interface ProcessFigures {
  readonly cpuSeconds: number;
  readonly residentMegabytes: number;
  readonly peakResidentMegabytes: number;
}

/** User and system CPU seconds of a process so far. */
export function cpuSeconds(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" ") ?? [];
  return (Number(fields[11]) + Number(fields[12])) / 100;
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

export function processFigures(pid: number): ProcessFigures {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  const kilobytes = (name: string): number =>
    Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(status)?.[1] ?? 0);
  return {
    cpuSeconds: cpuSeconds(pid),
    residentMegabytes: (kilobytes("VmRSS") * 1024) / MEGABYTE,
    peakResidentMegabytes: (kilobytes("VmHWM") * 1024) / MEGABYTE,
  };
}

/** Returns what a process has read so far, from files and sockets, whether cached or not. */
export function readMegabytes(pid: number): number {
  return Number(/^rchar: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, "utf8"))?.[1]) / MEGABYTE;
}
