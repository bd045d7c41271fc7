// The report of a release's public API, and its check. A line of the report reads
// `PATH -> NAME NAME ...`, and stands for each of these names below that path.

import { programPaths } from "./program-surface.js";
import { TypeSurface } from "./type-surface.js";

const ARROW = " -> ";

export function formatReport(paths: readonly (readonly string[])[]): string {
  const namesByParent = new Map<string, Set<string>>();
  for (const path of paths) {
    const parent = path.slice(0, -1).join(" ");
    namesByParent.set(parent, (namesByParent.get(parent) ?? new Set()).add(path.at(-1) ?? ""));
  }
  return [...namesByParent]
    .map(([parent, names]) => `${parent}${ARROW}${[...names].sort().join(" ")}\n`)
    .sort()
    .join("");
}

/** Ignores empty lines and lines that begin with `#`. */
export function parseReport(text: string): string[][] {
  return text
    .split(/\r?\n/)
    .filter((line) => line !== "" && !line.startsWith("#"))
    .flatMap((line) => {
      const [parent = "", names] = line.split(ARROW);
      if (names === undefined) {
        throw new Error(`cannot read the API report: "${line}" lacks "${ARROW}"`);
      }
      return names.split(" ").map((name) => [...parent.split(" "), name]);
    });
}

export interface Api {
  paths(): string[][];
  has(path: readonly string[]): boolean;
}

/** @param root a built checkout */
export async function apiOf(root: string): Promise<Api> {
  const types = new TypeSurface(root);
  const others = await programPaths(root);
  const names = new Set(others.map((path) => path.join(" ")));
  return {
    paths: () => [...types.paths(), ...others],
    has: (path) => names.has(path.join(" ")) || types.has(path),
  };
}

/** Returns the recorded paths that have vanished, without those below a vanished one. */
export function vanished(recorded: readonly string[][], api: Api): string[] {
  return recorded
    .filter((path) => !api.has(path) && (path.length === 2 || api.has(path.slice(0, -1))))
    .map((path) => path.join(" "));
}
