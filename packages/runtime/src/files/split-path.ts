// Splits a file's path, for the packages that may not import `node:path`.

import { isWindows } from "../platform.js";

export interface PathParts {
  /** The directory that holds the entry: "." for a bare name. A root is its own parent. */
  readonly parent: string;
  /** Empty for a root. */
  readonly name: string;
}

/** A network share, a drive, or the root of the current drive. */
const WINDOWS_ROOT = /^(?:[\\/]{2}[^\\/]+[\\/][^\\/]+|[a-z]:)?[\\/]?/i;

/** Splits off the last name. A backslash separates names only on Windows. */
export function splitPath(path: string, isOnWindows: boolean = isWindows): PathParts {
  const [root = ""] = (isOnWindows ? WINDOWS_ROOT : /^\/?/).exec(path) ?? [];
  const separators = isOnWindows ? "\\/" : "/";
  const skipBack = (from: number, isSeparator: boolean): number => {
    let at = from;
    while (at > root.length && separators.includes(path.charAt(at - 1)) === isSeparator) {
      at--;
    }
    return at;
  };
  const end = skipBack(path.length, true);
  const start = skipBack(end, false);
  return { parent: path.slice(0, skipBack(start, true)) || ".", name: path.slice(start, end) };
}
