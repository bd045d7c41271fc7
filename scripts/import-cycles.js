// Finds import cycles between files. Type-only imports count: they tie files together as well.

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
