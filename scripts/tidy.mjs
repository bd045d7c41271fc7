// The rules of the layout that no linter knows, as one check over the sources: which way imports run
// (dependency-rules.json), import cycles, what only the runtime may touch, leftovers, and dead
// relative links in the documents. `--report` prints sizes too. Exit code 1 when a rule is broken.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, posix, relative, resolve, sep } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { drawArchitecture, picture } from "./draw-architecture.js";
import { slugOf } from "./heading-slug.js";
import {
  folderCycles,
  folderProblem,
  importCycles,
  importsOf,
  stripComments,
} from "./import-rules.js";
import { workspaceFolders } from "./workspaces.js";

const root = dirname(dirname(fileURLToPath(import.meta.url)));

/** Returns a relative path with slashes, as the rules have it. @param {string} folder @param {string} path */
const pathFrom = (folder, path) => relative(folder, path).replaceAll(sep, "/");

/** Identifiers of the outside world, each with what to use instead. */
const seam = [
  [/\bDate\.now\s*\(|\bnew Date\s*\(\s*\)/, "Date", "Clock.nowMs"],
  [/\bperformance\.now\s*\(/, "performance.now", "Clock.monotonicMs"],
  [/\bMath\.random\s*\(/, "Math.random", "Random"],
  [/(?<![.\w])(setTimeout|setInterval)\s*\(/, "timers", "Clock.setTimer"],
  [/(?<![.\w])setImmediate\s*\(/, "setImmediate", "Clock.defer"],
  [/\bAbortSignal\.timeout\s*\(/, "AbortSignal.timeout", "Clock.setTimer"],
  [/\bnew WebSocket\s*\(/, "WebSocket", "Network"],
  [/(?<![.\w])crypto\.(getRandomValues|randomUUID|randomBytes)/, "crypto", "Random"],
  [/(?<![.\w])process\.\w+/, "process", "an option passed in by an app"],
  [/\bprocess\.exit\s*\(/, "process.exit", "an error that the app turns into an exit code"],
];

export function loadRules() {
  return JSON.parse(readFileSync(join(root, "scripts", "dependency-rules.json"), "utf8"));
}

const packageOf = (specifier) =>
  specifier.startsWith("@") ? specifier.split("/").slice(0, 2).join("/") : specifier.split("/")[0];

/** What one import breaks, in words; undefined when it is fine. */
export function importProblem(rules, owner, specifier, { mayUseNode, isRuntimeNode }) {
  if (specifier.startsWith(".")) {
    return undefined;
  }
  if (specifier.startsWith("node:")) {
    return mayUseNode || isRuntimeNode
      ? undefined
      : `${specifier}: only the runtime, the apps and the CLI use node:`;
  }
  if ((specifier === "ws" || specifier.startsWith("ws/")) && !isRuntimeNode) {
    return "ws: only @millrace/runtime/node uses it";
  }
  const target = packageOf(specifier);
  const floor = rules.floors[target];
  if (floor === undefined || target === owner) {
    return target === owner ? `${specifier}: a package does not import itself by name` : undefined;
  }
  if (rules.neverImportedBy[owner]?.includes(target)) {
    return `${owner} stays light: it never imports ${target}`;
  }
  if (floor >= rules.floors[owner]) {
    return `${owner} (floor ${rules.floors[owner]}) imports ${target} (floor ${floor}); imports only point to a lower floor`;
  }
  const subPath = specifier.slice(target.length);
  const hasMoreEntries = /^@millrace\/(runtime|client-schemas|schema-formats)$/.test(target);
  if (subPath !== "" && subPath !== "/internal" && !hasMoreEntries) {
    return `${specifier}: packages meet only through their public entry`;
  }
  return undefined;
}

function* files(folder, ending) {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) {
      if (!["node_modules", "dist", ".turbo", ".git", "testdata", "vectors"].includes(entry.name)) {
        yield* files(path, ending);
      }
    } else if (ending.test(entry.name)) {
      yield path;
    }
  }
}

function checkSource(rules, owner, folder, path) {
  const problems = [];
  const text = readFileSync(path, "utf8");
  const inside = pathFrom(join(folder, "src"), path);
  const isTest = /\.test\.ts$/.test(path) || /^(test-support|testing)\b/.test(inside);
  const mayUseNode = rules.mayUseNode.includes(owner);
  const isRuntime = owner === "@millrace/runtime";
  const isPlatform = rules.pages.includes(owner) || (isRuntime && /^(node|browser)\//.test(inside));
  const isRuntimeNode = isRuntime && rules.runtimeFoldersWithNode.includes(inside.split("/")[0]);
  if (!isTest) {
    for (const specifier of importsOf(text)) {
      const problem = importProblem(rules, owner, specifier, { mayUseNode, isRuntimeNode });
      if (problem !== undefined) {
        problems.push(problem);
      }
      if (specifier.startsWith(".")) {
        const target = pathFrom(join(folder, "src"), resolve(dirname(path), specifier));
        const misplaced = folderProblem(rules.folders[owner], inside, target);
        if (misplaced !== undefined) {
          problems.push(misplaced);
        }
      }
    }
    if (!isPlatform && !mayUseNode) {
      const code = stripComments(text);
      for (const [pattern, name, instead] of seam) {
        if (pattern.test(code)) {
          problems.push(`${name}: use ${instead} of @millrace/runtime`);
        }
      }
    }
  }
  const lines = text.split("\n").length;
  return { problems, lines, isTest };
}

/** Every floor name that exists must be in the table, and every dependency of a package.json on a lower floor. */
function checkManifest(rules, folder) {
  const problems = [];
  const manifest = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  const floor = rules.floors[manifest.name];
  if (floor === undefined) {
    problems.push(`${manifest.name} is missing in scripts/dependency-rules.json`);
  }
  for (const name of Object.keys(manifest.dependencies ?? {})) {
    if (rules.floors[name] !== undefined && rules.floors[name] >= floor) {
      problems.push(`package.json: depends on ${name}, which is not on a lower floor`);
    }
    if (rules.neverImportedBy[manifest.name]?.includes(name)) {
      problems.push(`package.json: ${manifest.name} never depends on ${name}`);
    }
  }
  const scripts = Object.keys(manifest.scripts ?? {}).filter((name) =>
    /^(pre|post)?install$/.test(name),
  );
  if (scripts.length > 0) {
    problems.push(`package.json: install scripts are not allowed (${scripts.join(", ")})`);
  }
  for (const field of ["repository", "homepage", "bugs"].filter((name) => name in manifest)) {
    problems.push(`package.json: remove "${field}": the workflow Publish sets the address`);
  }
  return { name: manifest.name, problems };
}

/** The rules for all TypeScript files, those of `tests/` and `bench/` included. */
function checkEveryFile() {
  const problems = [];
  const imports = new Map();
  const folders = [...workspaceFolders(root), join(root, "tests"), join(root, "bench")];
  for (const path of folders.flatMap((folder) => [...files(folder, /\.tsx?$/)])) {
    const name = pathFrom(root, path);
    const text = readFileSync(path, "utf8");
    if (/\b(TODO|FIXME|XXX)\b/.test(text)) {
      problems.push(`${name}: a leftover note (TODO, FIXME): do it, or file an issue`);
    }
    const targets = importsOf(text).filter((specifier) => specifier.startsWith("."));
    const stems = targets.map((specifier) =>
      posix.join(dirname(name), specifier).replace(/\.js$/, ""),
    );
    imports.set(name.replace(/\.tsx?$/, ""), stems);
  }
  const sources = new Map([...imports].filter(([name]) => !name.endsWith(".test")));
  const cycles = [
    ...importCycles(imports),
    ...folderCycles(sources, "packages/broker/src/features"),
  ];
  return [...problems, ...cycles.map((cycle) => `import cycle: ${cycle.join(" -> ")}`)];
}

/** @param {string} path a Markdown file's @returns {string[]} */
function anchorsOf(path) {
  const headings = readFileSync(path, "utf8").matchAll(/^#+ (.+)$/gm);
  const slugs = Array.from(headings, ([, heading]) => slugOf(heading));
  return slugs.map((slug, index) => {
    const repeats = slugs.slice(0, index).filter((earlier) => earlier === slug).length;
    return repeats === 0 ? `#${slug}` : `#${slug}-${repeats}`;
  });
}

function checkLinks() {
  const problems = [];
  for (const path of files(root, /\.md$/)) {
    const text = readFileSync(path, "utf8").replace(/```[\s\S]*?```/g, "");
    if (text.includes("github.com/millrace/millrace")) {
      problems.push(`${relative(root, path)}: a link to another project's repository`);
    }
    for (const [, file, anchor] of text.matchAll(/\]\((?!\w+:)([^)\s#]*)(#[^)\s]+)?/g)) {
      const target = file === "" ? path : resolve(dirname(path), file);
      if (!existsSync(target)) {
        problems.push(`${relative(root, path)}: dead link ${file}`);
      } else if (anchor !== undefined && !anchorsOf(target).includes(anchor)) {
        problems.push(`${relative(root, path)}: no heading for the link ${file}${anchor}`);
      }
    }
  }
  return problems;
}

function main(report) {
  const rules = loadRules();
  const problems = [];
  const sizes = [];
  for (const folder of workspaceFolders(root)) {
    const manifest = checkManifest(rules, folder);
    problems.push(...manifest.problems.map((problem) => `${relative(root, folder)}: ${problem}`));
    for (const path of files(join(folder, "src"), /\.tsx?$/)) {
      const checked = checkSource(rules, manifest.name, folder, path);
      problems.push(...checked.problems.map((problem) => `${relative(root, path)}: ${problem}`));
      sizes.push({ path: relative(root, path), package: manifest.name, ...checked });
    }
  }
  problems.push(...checkEveryFile(), ...checkLinks());
  if (readFileSync(picture, "utf8") !== drawArchitecture(rules.floors)) {
    problems.push(
      "docs/internals/architecture.svg is out of date: run node scripts/draw-architecture.js",
    );
  }
  printSizes(sizes, report);
  for (const problem of problems) {
    console.error(`tidy: ${problem}`);
  }
  console.log(
    problems.length === 0 ? "tidy: nothing to complain about" : `tidy: ${problems.length} problems`,
  );
  process.exitCode = problems.length === 0 ? 0 : 1;
}

function printSizes(sizes, isFull) {
  const rows = new Map();
  for (const { package: name, lines, isTest } of sizes) {
    const row = rows.get(name) ?? { files: 0, lines: [], testFiles: 0, testLines: 0 };
    if (isTest) {
      row.testFiles++;
      row.testLines += lines;
    } else {
      row.files++;
      row.lines.push(lines);
    }
    rows.set(name, row);
  }
  console.log("package                     files  lines median    max | test files  lines");
  for (const [name, row] of rows) {
    const sorted = row.lines.sort((a, b) => a - b);
    const cells = [
      name.padEnd(26),
      String(row.files).padStart(6),
      String(sorted.reduce((sum, value) => sum + value, 0)).padStart(6),
      String(sorted[sorted.length >> 1] ?? 0).padStart(6),
      String(sorted.at(-1) ?? 0).padStart(6),
      "|",
      String(row.testFiles).padStart(10),
      String(row.testLines).padStart(6),
    ];
    console.log(cells.join(" "));
  }
  if (isFull) {
    for (const { path, lines } of sizes
      .filter((size) => size.lines > 300)
      .sort((a, b) => b.lines - a.lines)) {
      console.log(`${String(lines).padStart(5)} ${path}`);
    }
  }
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href) {
  main(process.argv.includes("--report"));
}
