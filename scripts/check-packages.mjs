// Checks every publishable package as its users get it: packs what is built, looks at what the tarball holds, runs
// publint (strict) and attw on it, and compiles all type declarations once with the DOM's types only and once
// with Node's only. The newest and the oldest supported TypeScript each do that.

import { execFileSync, spawnSync } from "node:child_process";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { checkPackage as checkTypes, createPackageFromTarballData } from "@arethetypeswrong/core";
import { packageFolders } from "./packing.js";
import { npmCommand, toolCommand } from "./programs.js";

/** The declarations have generic typed arrays, which 5.6 lacks. */
const OLDEST_TYPESCRIPT = "typescript@5.7.2";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const scratch = mkdtempSync(join(tmpdir(), "millrace-pack-"));

function packages() {
  return Array.from(packageFolders().values(), (path) => ({
    path,
    manifest: JSON.parse(readFileSync(join(path, "package.json"), "utf8")),
  }));
}

function pack({ path }) {
  const output = execFileSync(
    ...npmCommand("pack", "--json", "--ignore-scripts", "--pack-destination", scratch),
    {
      cwd: path,
      encoding: "utf8",
      stdio: ["ignore", "pipe", "ignore"],
    },
  );
  return JSON.parse(output)[0];
}

/** Whether the compiler, which writes declarations beside it, made it of a source that is there no more. */
function isLeftOver(path, name) {
  const source = /^dist\/(.+)\.d\.ts$/.exec(name)?.[1];
  const exists = (ending) => existsSync(join(path, "src", source + ending));
  return source !== undefined && !exists(".ts") && !exists(".tsx");
}

/** What must be inside, and what must not. */
function contentProblems({ manifest, path }, tarball) {
  const problems = [];
  const names = tarball.files.map((file) => file.path);
  const forbidden = names.filter((name) =>
    /\.test\.|\.tsbuildinfo$|(^|\/)(testdata|test-support|testing)\/|node_modules|\.tgz$/.test(
      name,
    ),
  );
  if (forbidden.length > 0) {
    problems.push(`holds what it should not: ${forbidden.slice(0, 3).join(", ")}`);
  }
  const leftOver = names.find((name) => isLeftOver(path, name));
  if (leftOver !== undefined) {
    problems.push(`${leftOver} has no source any more: run "npm run clean"`);
  }
  for (const wanted of [
    "package.json",
    "README.md",
    "LICENSE",
    "dist/index.js",
    "dist/index.d.ts",
  ]) {
    if (!names.includes(wanted)) {
      problems.push(`lacks ${wanted}`);
    }
  }
  for (const target of Object.values(manifest.bin ?? {})) {
    if (!names.includes(target.replace(/^\.\//, ""))) {
      problems.push(`lacks its bin ${target}`);
    }
  }
  return problems;
}

function tool(packageName, name, args, options = {}) {
  return problemsOf(name, toolCommand(packageName, name, args), options);
}

function problemsOf(name, command, options) {
  const result = spawnSync(...command, { encoding: "utf8", ...options });
  return result.status === 0
    ? []
    : [`${name}: ${(result.stdout + result.stderr).trim().split("\n").slice(-15).join("\n    ")}`];
}

/** What a user's compiler would not find, or find wrong, in a project of ES modules. */
async function typeProblems(file) {
  const { problems = [] } = await checkTypes(createPackageFromTarballData(readFileSync(file)));
  return problems
    .filter(({ resolutionKind }) => resolutionKind !== "node10" && resolutionKind !== "node16-cjs")
    .map((problem) => `types: ${JSON.stringify(problem)}`);
}

async function checkPackage(entry) {
  const tarball = pack(entry);
  const file = join(scratch, tarball.filename);
  const problems = [
    ...contentProblems(entry, tarball),
    ...tool("publint", "publint", ["run", file, "--strict"]),
    ...(await typeProblems(file)),
  ];
  const size = `${(tarball.size / 1024).toFixed(1).padStart(7)} KiB packed, ${String(tarball.files.length).padStart(4)} files`;
  console.log(
    `${problems.length === 0 ? "ok  " : "FAIL"} ${entry.manifest.name.padEnd(28)} ${size}`,
  );
  for (const problem of problems) {
    console.log(`     ${problem}`);
  }
  return problems.length;
}

/** Public types must not lean on a platform that a user may not have. */
function checkDeclarations(entries, { label, compilerOptions, skip }) {
  const lines = [];
  for (const { manifest } of entries) {
    for (const [path, target] of Object.entries(manifest.exports)) {
      const specifier = manifest.name + path.slice(1);
      if (path !== "./package.json" && !skip(manifest.name, path)) {
        lines.push(`export type * as e${lines.length} from "${specifier}";`);
      }
      void target;
    }
  }
  const folder = join(root, "node_modules", ".cache", `millrace-types-${label}`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "all.ts"), `${lines.join("\n")}\n`);
  const config = {
    compilerOptions: {
      target: "ES2023",
      module: "NodeNext",
      moduleResolution: "NodeNext",
      strict: true,
      exactOptionalPropertyTypes: true,
      noEmit: true,
      skipLibCheck: false,
      ...compilerOptions,
    },
    files: ["all.ts"],
  };
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config));
  const project = ["-p", join(folder, "tsconfig.json")];
  const oldest = npmCommand(
    "exec",
    "--yes",
    `--package=${OLDEST_TYPESCRIPT}`,
    "--",
    "tsc",
    ...project,
  );
  const problems = [
    ...tool("native-typescript", "tsc", project, { cwd: root }),
    ...problemsOf(OLDEST_TYPESCRIPT, oldest, { cwd: scratch }),
  ];
  console.log(
    `${problems.length === 0 ? "ok  " : "FAIL"} declarations with ${label} only (${lines.length} entries)`,
  );
  for (const problem of problems) {
    console.log(`     ${problem}`);
  }
  return problems.length;
}

const serverOnly = new Set([
  "@millrace/server",
  "@millrace/cli",
  "@millrace/testing",
  "@millrace/streams",
  "@millrace/nestjs",
  "@millrace/postgres",
]);
let failures = 0;
try {
  const entries = packages();
  for (const entry of entries) {
    copyFileSync(join(root, "LICENSE"), join(entry.path, "LICENSE"));
  }
  for (const entry of entries) {
    failures += await checkPackage(entry);
  }
  failures += checkDeclarations(entries, {
    label: "dom",
    compilerOptions: { lib: ["ES2022", "DOM"], types: [] },
    skip: (name, path) =>
      serverOnly.has(name) ||
      path === "./node" ||
      (name === "millrace" && serverOnly.has(`@millrace/${path.split("/")[1]}`)),
  });
  failures += checkDeclarations(entries, {
    label: "node",
    compilerOptions: { lib: ["ES2022"], types: ["node"] },
    skip: () => false,
  });
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
console.log(
  failures === 0
    ? `packages: all well (${relative(process.cwd(), root) || "."})`
    : `packages: ${failures} problems`,
);
process.exitCode = failures === 0 ? 0 : 1;
