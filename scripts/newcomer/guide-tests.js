// Turns the tests of docs/guides/testing.md into files for Jest, with the one change that the guide names.

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const guide = new URL("../../docs/guides/testing.md", import.meta.url);

/** @param {string} folder @returns {number} the number of tests */
export function writeGuideTests(folder) {
  const examples = Array.from(readFileSync(guide, "utf8").matchAll(/```js\n([\s\S]*?)```/g))
    .map(([, code]) => code.replace(/^import (.+) from (".+");$/gm, "const $1 = require($2);"))
    .filter((code) => code.includes("test("));
  mkdirSync(folder, { recursive: true });
  for (const [index, code] of examples.entries()) {
    writeFileSync(join(folder, `example-${index + 1}.test.cjs`), code);
  }
  return examples.length;
}
