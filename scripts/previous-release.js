// Builds the previous release from git.

import { execFileSync } from "node:child_process";
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { previousRelease } from "../tests/dist/integration/releases/checkout.js";
import { npmCommand } from "./programs.js";

/** @returns {string} a temporary checkout, with all of its packages built */
export function buildPreviousRelease() {
  const cwd = realpathSync(mkdtempSync(join(tmpdir(), "millrace-previous-")));
  process.on("exit", () => rmSync(cwd, { recursive: true, force: true }));
  const archive = join(cwd, "release.tar");
  execFileSync("git", ["archive", "--output", archive, previousRelease.commit], {
    cwd: new URL("..", import.meta.url),
  });
  execFileSync("tar", ["-xf", archive], { cwd });
  const env = { ...process.env, TURBO_TELEMETRY_DISABLED: "1" };
  for (const parameters of [
    ["ci", "--ignore-scripts", "--prefer-offline", "--no-audit"],
    ["run", "build", "--", "--filter=./apps/*", "--filter=./packages/*"],
  ]) {
    execFileSync(...npmCommand(...parameters), { cwd, env, encoding: "utf8" });
  }
  return cwd;
}
