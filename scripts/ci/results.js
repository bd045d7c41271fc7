// The outcomes and logs of the steps that have run on the present files. They stay on disk, so that
// an interrupted run can resume.

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";

/** @typedef {{ hasPassed: boolean, seconds: number, cpuSeconds: number }} Outcome */

/**
 * The files of a step: its outcome, its output, vitest's report, and the CPU time of each test file.
 * @typedef {"outcome" | "log" | "report" | "files"} FileKind
 */
const fileKinds = ["outcome", "log", "report", "files"];

/** @returns {string} a hash of all files that git does not ignore, committed or not */
export function treeHash() {
  const folder = mkdtempSync(join(tmpdir(), "millrace-index-"));
  const env = { ...process.env, GIT_INDEX_FILE: join(folder, "index") };
  try {
    execFileSync("git", ["add", "--all"], { env, stdio: "pipe" });
    return execFileSync("git", ["write-tree"], { env, encoding: "utf8" }).trim();
  } catch {
    console.error("git cannot read this folder, so this run cannot be resumed");
    return folder;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

export class Results {
  /**
   * Opens the folder, and empties it if its results are those of other files.
   * @param {string} folder
   * @param {string} tree
   */
  constructor(folder, tree) {
    this.folder = resolve(folder);
    const stamp = join(folder, "tree");
    if (!existsSync(stamp) || readFileSync(stamp, "utf8") !== tree) {
      rmSync(folder, { recursive: true, force: true });
      mkdirSync(folder, { recursive: true });
      writeFileSync(stamp, tree);
    }
  }

  /** @param {string} step @param {FileKind} kind */
  pathOf(step, kind) {
    return join(this.folder, `${step}.${kind}`);
  }

  /** @param {string} step @param {FileKind} kind @returns {string} "" for a missing file */
  read(step, kind) {
    const path = this.pathOf(step, kind);
    return existsSync(path) ? readFileSync(path, "utf8") : "";
  }

  /** @param {string} step @returns {Outcome | undefined} */
  outcomeOf(step) {
    const text = this.read(step, "outcome");
    return text === "" ? undefined : JSON.parse(text);
  }

  /** @param {string} step */
  hasPassed(step) {
    return this.outcomeOf(step)?.hasPassed === true;
  }

  /** @param {string} step */
  forget(step) {
    for (const kind of fileKinds) {
      rmSync(this.pathOf(step, kind), { force: true });
    }
  }

  /** @param {string} step @param {Outcome} outcome */
  store(step, outcome) {
    writeFileSync(this.pathOf(step, "outcome"), JSON.stringify(outcome));
  }
}
