// Programs outside npm that some tests need.

import { spawnSync } from "node:child_process";

/**
 * Returns whether a test must be skipped because the command does not work here.
 * @throws Error in CI on Linux, where a skipped test would let a fault pass
 */
export function lacksTool(program: string, ...parameters: readonly string[]): boolean {
  const { error, status, stderr } = spawnSync(program, parameters, { encoding: "utf8" });
  if (status !== 0 && process.env["CI"] === "true" && process.platform === "linux") {
    const reason = error?.message ?? stderr.trim();
    throw new Error(`CI needs ${program}, which does not work here (${reason}): install it`);
  }
  return status !== 0;
}
