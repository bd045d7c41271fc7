// The built core with other text in it: for planted bugs, and for the search that has to look into nodes and copy them.

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { cp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, sep } from "node:path";
import { pathToFileURL } from "node:url";

type Testing = typeof import("@millrace/models/raft");

const packages = new URL("../../../../../packages/", import.meta.url);

/** The core's only import. The copy lies outside the workspace, and cannot find it by its package. */
const assertions = new URL("runtime/dist/invariant.js", packages);

/** `alter` gets each file by its path without the ending, and gives back its new text. */
export async function loadAltered(alter: (file: string, text: string) => string): Promise<Testing> {
  const folder = mkdtempSync(join(tmpdir(), "millrace-raft-"));
  try {
    await cp(new URL("raft/dist", packages), folder, { recursive: true });
    await cp(new URL("models/dist/raft", packages), join(folder, "models"), { recursive: true });
    writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
    for (const name of readdirSync(folder, { recursive: true, encoding: "utf8" })) {
      if (name.endsWith(".js")) {
        const path = join(folder, name);
        // The source map would point to sources that are not copied.
        const text = readFileSync(path, "utf8")
          .replace(/^\/\/# sourceMappingURL=.*$/m, "")
          .replace('"@millrace/runtime"', () => JSON.stringify(assertions.href))
          .replace('"@millrace/raft"', '"../index.js"');
        writeFileSync(path, alter(name.slice(0, -3).replaceAll(sep, "/"), text));
      }
    }
    const { href } = pathToFileURL(join(folder, "models", "index.js"));
    return (await import(/* @vite-ignore */ href)) as Testing;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
