// npm run verify -- windows [--readme | --node ARGUMENT...]
//
// Runs Millrace on Node's build for Windows, under Wine. docs/internals/platforms.md lists what Wine
// cannot show.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { npmCommand } from "../programs.js";
import { installNode, installRandomLibrary, NPM_SCRIPT, runNode, withRepairs } from "./wine.js";

const USAGE = `npm run verify -- windows                     takes the tour of the main features
npm run verify -- windows --readme            runs "npm run demo" and "npm test" in a new clone
npm run verify -- windows --node ARGUMENT...  runs Windows' Node with these arguments`;

const root = fileURLToPath(new URL("../..", import.meta.url));

/** Does what `npm ci` would, which fails because Wine 8 has no junctions. @param {string} clone */
async function installDependencies(clone) {
  const options = ["--os=win32", "--cpu=x64", "--ignore-scripts", "--no-bin-links"];
  execFileSync(...npmCommand("ci", "--prefix", clone, ...options), {
    cwd: clone,
    stdio: "inherit",
  });
  await runNode([NPM_SCRIPT, "rebuild", "--ignore-scripts"], clone);
  const lock = readFileSync(join(clone, "package-lock.json"));
  writeFileSync(
    join(clone, "node_modules", ".millrace-setup"),
    createHash("sha256").update(lock).digest("hex"),
  );
  // npm's batch files jump to a missing label on purpose. Wine's cmd.exe then skips the command.
  const commands = join(clone, "node_modules", ".bin");
  for (const name of readdirSync(commands).filter((each) => each.endsWith(".cmd"))) {
    const text = readFileSync(join(commands, name), "utf8");
    writeFileSync(join(commands, name), text.replace(/^endLocal & goto .*& (?="%_prog%")/m, ""));
  }
}

/** @returns {Promise<number>} the exit code */
async function followReadme() {
  installRandomLibrary();
  const clone = mkdtempSync(join(tmpdir(), "Zoë's clone "));
  execFileSync("git", ["clone", "--quiet", "--config", "core.autocrlf=true", root, clone]);
  await installDependencies(clone);
  const code =
    (await runNode([NPM_SCRIPT, "run", "demo"], clone)) ||
    (await runNode([NPM_SCRIPT, "test"], clone, withRepairs()));
  if (code === 0) {
    rmSync(clone, { recursive: true, force: true });
  } else {
    console.log(`The clone is kept in ${clone}`);
  }
  return code;
}

const [option, ...rest] = process.argv.slice(2);
const run = new Map([
  [undefined, () => runNode(["scripts/platforms/tour.mjs"], root)],
  ["--readme", followReadme],
  ["--node", () => runNode(rest, process.cwd())],
]).get(option);
if (run === undefined) {
  console.log(USAGE);
  process.exitCode = option === "--help" ? 0 : 2;
} else {
  installNode();
  process.exitCode = await run();
}
