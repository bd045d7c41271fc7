// The process's limit of open files. Node raises it to the hard limit when it starts.

import { readFileSync } from "node:fs";

/** Returns undefined without a limit, and on systems other than Linux. */
export function openFilesMax(): number | undefined {
  try {
    const soft = /^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "latin1"))?.[1];
    return soft === undefined ? undefined : Number(soft);
  } catch {
    return undefined;
  }
}
