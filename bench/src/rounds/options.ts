// The options that the programs on rounds share. A mistake is refused before anything starts.

import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { refuse } from "@millrace/tests/options";
import { WORKLOADS, type Workload } from "./commands.js";

export const ownCheckout: string = fileURLToPath(new URL("../../..", import.meta.url));

export const workloadsOption = {
  kind: "list",
  of: Object.keys(WORKLOADS) as Workload[],
  help: "the sizes of a round, with commas between them",
} as const;

/** Returns the absolute path. Ends the process if no built checkout is there. */
export function builtCheckout(flag: string, path: string): string {
  if (!existsSync(join(path, "packages", "cli", "dist", "main.cjs"))) {
    refuse(
      `${flag}: ${path} is not a built checkout. Check the path, or run "npm run setup" there`,
    );
  }
  return resolve(path);
}
