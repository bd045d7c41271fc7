// npm run docs:run [-- [--tarballs] [--previous] PAGE...]
//
// Does what the documents say, to the letter and in their order: packs the packages, and for each document types its
// commands, writes its files and runs its programs in an empty folder. Exit code 1 when a step fails.
//
// Three things differ. The port is a free one. `npm run pack` runs once for all documents. The git URL is replaced by the
// tarball of the same package, which needs no build; `npm run verify -- first-five-minutes` installs from git itself.
// `--tarballs` puts the separate packages in its place. With pages, only their readers run.
// `--previous` follows the pages as the previous release had them, with today's packages.

import { execFileSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { parseArgs } from "node:util";
import ts from "typescript";
import { previousRelease } from "../tests/dist/integration/releases/checkout.js";
import { freePort, freePortRange } from "../tests/dist/support/process/ports.js";
import { followDockerfile } from "./newcomer/dockerfile.js";
import { stepsOf } from "./newcomer/document.js";
import { isServing } from "./newcomer/is-serving.js";
import { Shell } from "./newcomer/shell.js";
import { packInto, root } from "./packing.js";

/** What a reader reads, one page after the other, in the same folder. `#` selects a section. */
const readers = [
  ["README.md", "docs/guides/http.md"],
  [
    "apps/broker/README.md",
    "packages/client-producer/README.md",
    "packages/client-consumer/README.md",
    "packages/client-admin/README.md",
  ],
  [
    "docs/operate/command-line.md",
    "docs/operate/production.md",
    "docs/operate/import-export.md",
    "docs/guides/designing-topics.md",
    "docs/operate/erasing-records.md",
    "docs/operate/security.md#Change the cluster secret",
    "docs/operate/mirrors.md",
  ],
  ["docs/install.md#On a machine", "docs/operate/backups.md"],
  ["docs/operate/deployment.md"],
  ["docs/tutorial.md"],
  ["docs/install.md#From a git URL", "docs/guides/testing.md#On your machine"],
];

/** The previous release had these subjects on further pages. */
const previousPages = {
  "docs/operate/mirrors.md": ["docs/operate/switch-over.md"],
  "docs/operate/backups.md": ["docs/operate/backups.md", "docs/operate/tiered-storage.md"],
  "docs/guides/testing.md#On your machine": ["docs/guides/development.md"],
};

const { positionals: wanted, values: flags } = parseArgs({
  allowPositionals: true,
  options: { previous: { type: "boolean" }, tarballs: { type: "boolean" } },
});
const unknown = wanted.find((page) => !readers.flat().includes(page));
if (unknown !== undefined) {
  throw new Error(`no reader follows ${unknown}; they follow ${readers.flat().join(", ")}`);
}
const chosen = readers
  .filter((pages) => wanted.length === 0 || pages.some((page) => wanted.includes(page)))
  .map((pages) => (flags.previous ? pages.flatMap((page) => previousPages[page] ?? page) : pages));
const packages = flags.tarballs ? '"$CLONE"/tarballs/*.tgz' : '"$CLONE/deploy/millrace.tgz"';

/** Sections for a clone, for several machines or for a damaged disk, and those that take minutes. */
const withoutSections = ["Start", "Several brokers", "Repairing"];

/** A page that copies one of these files is tested as if it printed the file. */
const COPIED_FILE = /^cp "\$CLONE\/(deploy\/(?:Dockerfile|millrace\.service))" \.$/;

/** A program as one saves it: TypeScript without its types. */
function javaScriptOf(text) {
  const compilerOptions = { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.ES2022 };
  return ts.transpileModule(text, { compilerOptions }).outputText;
}

/** One reader of one document. */
class Reader {
  #shell;
  #port;
  #programs = 0;
  /** The free ports from this one on stand for 9100 to 9109, the further brokers of a page. */
  #otherPorts;

  constructor(folder, port, clone) {
    this.#port = port;
    this.#shell = new Shell(folder, {
      CLONE: clone,
      MILLRACE_PORT: String(port),
      MILLRACE_BOOTSTRAP: `ws://127.0.0.1:${port}`,
    });
  }

  async follow({ isEndless = false, kind, name, prints = [], text }) {
    this.#otherPorts ??= await freePortRange(10);
    // The broker of the page, and hosts that stand for any broker.
    const local = text
      .replace(/\b[\w.-]+\.example\b/g, "127.0.0.1")
      .replace('npm run --prefix "$CLONE" pack', "true")
      .replace('"git+file://$CLONE"', packages)
      .replace(/\b9092\b/g, this.#port)
      .replace(/\b910\d\b/g, (port) => this.#otherPorts + (port - 9100));
    if (kind === "file") {
      await this.#write(basename(name), local);
      return;
    }
    const output =
      kind === "program" ? await this.#runProgram(local) : await this.#type(local, isEndless);
    const missing = prints.find((promise) => !output.includes(promise));
    if (missing !== undefined) {
      throw new Error(`it does not print ${JSON.stringify(missing)}:\n${output}`);
    }
  }

  async #write(name, text) {
    writeFileSync(join(this.#shell.folder, name), text);
    if (name.endsWith(".service") && existsSync("/usr/bin/systemd-analyze")) {
      await this.#shell.run(`systemd-analyze verify ./${name}`);
    } else if (name === "Dockerfile") {
      await followDockerfile(text, this.#shell, () => isServing(this.#port));
    }
  }

  #runProgram(text) {
    const name = this.keep(text);
    writeFileSync(join(this.#shell.folder, `${name}.mjs`), javaScriptOf(text));
    return this.#shell.run(`node ${name}.mjs`);
  }

  /** For `checkTypes`. @returns the name without its ending */
  keep(text) {
    this.#programs += 1;
    const name = `program-${this.#programs}`;
    writeFileSync(join(this.#shell.folder, `${name}.mts`), text);
    return name;
  }

  /** As strictly as TypeScript can, without the types of Node.js: the packages bring all that they need. */
  async checkTypes() {
    if (this.#programs > 0) {
      const tsc = join(root, "node_modules", "typescript", "bin", "tsc");
      const options = "--noEmit --strict --module nodenext --target es2022 --lib es2023,dom";
      await this.#shell.run(`node ${tsc} ${options} program-*.mts`);
    }
  }

  #type(command, isEndless) {
    if (/\bmillrace cluster start\b/.test(command)) {
      return this.#shell.start(`${command} --json`, (output) => output.includes('"listening"'));
    }
    if (/\bmillrace(?:-server| start)\b/.test(command)) {
      const port = Number(/--port (\d+)/.exec(command)?.[1] ?? this.#port);
      return this.#shell.start(command, () => isServing(port));
    }
    // Without an end of its own it prints what is there, and waits for more.
    const waits = /\bmillrace consume\b/.test(command) && !/--(?:until-end|max)\b/.test(command);
    return isEndless || waits
      ? this.#shell.start(command, (output) => output !== "")
      : this.#shell.run(command);
  }

  checkRunning() {
    this.#shell.checkRunning();
  }

  leave() {
    return this.#shell.interruptAll();
  }
}

/**
 * @param {string} file
 * @returns {string} empty for a page that the previous release lacks
 */
function textOf(file) {
  if (!flags.previous) {
    return readFileSync(join(root, file), "utf8");
  }
  const { commit } = previousRelease;
  const git = (...words) => execFileSync("git", words, { cwd: root, encoding: "utf8" });
  return git("ls-tree", commit, file) === "" ? "" : git("show", `${commit}:${file}`);
}

async function readPage(reader, path, log) {
  log(`\n${path}`);
  const [file, only] = path.split("#");
  const steps = stepsOf(textOf(file)).filter(({ section }) =>
    only === undefined ? !withoutSections.includes(section) : section === only,
  );
  for (const step of steps) {
    const startedMs = performance.now();
    const title = step.name ?? step.text.trim().split("\n")[0];
    try {
      const copied = COPIED_FILE.exec(step.text)?.[1];
      await reader.follow(copied ? { kind: "file", name: copied, text: textOf(copied) } : step);
    } catch (error) {
      throw new Error(`${path}, "${step.section}": ${title}\n${error.message}`);
    }
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
    log(`${seconds.padStart(6)} s  ${title}`);
  }
}

/** @returns whether everything is as written; prints it all at once, because several read at the same time */
async function read(pages, folder, clone) {
  const lines = [];
  const log = (line) => lines.push(line);
  const reader = new Reader(folder, await freePort(), clone);
  try {
    for (const page of pages) {
      await readPage(reader, page, log);
    }
    await reader.checkTypes();
    reader.checkRunning();
    return true;
  } catch (error) {
    log(`FAILED  ${error.message}`);
    return false;
  } finally {
    await reader.leave();
    console.log(lines.join("\n"));
  }
}

const work = mkdtempSync(join(tmpdir(), "millrace-docs-"));
chmodSync(work, 0o755);
const folderOf = (name) => {
  mkdirSync(join(work, name));
  return join(work, name);
};
try {
  const clone = folderOf("clone");
  packInto(clone);
  const results = await Promise.all(
    chosen.map((pages, index) => read(pages, folderOf(String(index)), clone)),
  );
  const good = results.filter((isGood) => isGood).length;
  console.log(`\n${good} of ${chosen.length} readers found everything as written`);
  process.exitCode = good === chosen.length ? 0 : 1;
} finally {
  rmSync(work, { recursive: true, force: true });
}
