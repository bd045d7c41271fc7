// The rules for imports inside a package: the order of folders, and no cycles. Type-only imports
// count, because they tie files together as well.

import { relative } from "node:path/posix";

/** Folders that hold only what tests use. */
const TEST_FOLDERS = new Set(["test-support", "testdata", "testing"]);

/** Comments and the contents of strings are not code. Keeps the line count. */
export function stripComments(source) {
  return source
    .replace(/\/\*[\s\S]*?\*\//g, (comment) => comment.replace(/[^\n]/g, " "))
    .replace(/(^|[^:"'`\\])\/\/[^\n]*/g, "$1");
}

export function importsOf(source) {
  const found = [];
  const pattern =
    /(?:^|[\s;])(?:import|export)\s+(?:type\s+)?(?:[^"';]*?\sfrom\s+)?["']([^"']+)["']|\bimport\(\s*["']([^"']+)["']\s*\)/g;
  for (const match of stripComments(source).matchAll(pattern)) {
    found.push(match[1] ?? match[2]);
  }
  return found;
}

/**
 * What an import within a package breaks, in words; undefined when it is fine. Both paths are relative to the
 * package's `src`.
 */
export function folderProblem(layout, from, to) {
  if (layout?.within !== undefined) {
    const [inFrom, inTo] = [from, to].map((path) => relative(layout.within, path));
    return inFrom.startsWith("..") || inTo.startsWith("..")
      ? undefined
      : folderProblem({ ...layout, within: undefined }, inFrom, inTo);
  }
  const folderOf = (path) =>
    path.includes("/")
      ? path.split("/")[0]
      : layout?.order.find((name) => name === path.replace(/\.js$/, ".ts"));
  const [source, target] = [folderOf(from), folderOf(to)];
  const isOpen = layout?.open?.includes(from.replace(/\.ts$/, "")) === true;
  const hidden = layout?.hiddenFromOpen === "all" ? layout.order : layout?.hiddenFromOpen;
  if (isOpen && hidden?.includes(target)) {
    return `${to}: every folder may import ${from}, so it must not import from ${target}/`;
  }
  // The entry `/internal` re-exports from every folder, as the index does.
  const isEntry = source === undefined || source === "internal";
  if (layout === undefined || isEntry || TEST_FOLDERS.has(source)) {
    return undefined;
  }
  const nested = layout.nested?.[source];
  if (nested !== undefined && source === target) {
    return folderProblem({ ...nested, within: source }, from, to);
  }
  const place = layout.order.indexOf(source);
  if (place < 0) {
    return `the folder ${source}/ has no place in scripts/dependency-rules.json`;
  }
  if (target === undefined) {
    const name = to.replace(/\.js$/, "");
    const { open = [], openTo, order } = layout;
    const allowed = [...open, ...order.slice(place + 1).filter((part) => part.endsWith(".ts"))];
    return open.includes(name) || openTo?.[name]?.includes(source)
      ? undefined
      : `${to}: of the files at the top, ${source} imports only ${allowed.join(", ") || "none"}`;
  }
  if (layout.order.indexOf(target) < place) {
    return `${to}: ${source} stands below ${target}; imports only point further down`;
  }
  const entry = `${target}/${layout.through}`;
  return layout.through === undefined || source === target || to === `${entry}.js`
    ? undefined
    : `${to}: other folders import only ${entry}.ts; export the name there`;
}

/**
 * Returns one cycle for each import that closes one, as the files on it.
 * @param {ReadonlyMap<string, readonly string[]>} imports the files that each file imports
 * @returns {string[][]}
 */
export function importCycles(imports) {
  /** @type {string[][]} */
  const cycles = [];
  /** @type {string[]} */
  const path = [];
  const finished = new Set();
  /** @param {string} file */
  const visit = (file) => {
    if (path.includes(file)) {
      cycles.push([...path.slice(path.indexOf(file)), file]);
    } else if (!finished.has(file)) {
      path.push(file);
      for (const imported of new Set(imports.get(file))) {
        visit(imported);
      }
      finished.add(path.pop());
    }
  };
  for (const file of imports.keys()) {
    visit(file);
  }
  return cycles;
}

/**
 * Returns the cycles among the folders and files that share a parent, at every depth below `root`.
 * @param {ReadonlyMap<string, readonly string[]>} imports the files that each file imports
 * @param {string} root
 * @returns {string[][]}
 */
export function folderCycles(imports, root) {
  /** @type {Map<string, string[]>} */
  const siblings = new Map();
  for (const [file, targets] of imports) {
    const from = file.split("/");
    for (const to of targets.map((target) => target.split("/"))) {
      const depth = from.findIndex((name, index) => name !== to[index]) + 1;
      const [source = "", target = ""] = [from, to].map((path) => path.slice(0, depth).join("/"));
      if (source.startsWith(`${root}/`)) {
        siblings.set(source, [...(siblings.get(source) ?? []), target]);
      }
    }
  }
  return importCycles(siblings);
}
