// Stores a release's type declarations in one file, and unpacks them for the compiler.

import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";
import { isServerPath } from "./api-report.js";
import { ownRoot, packagesOf } from "./checkout.js";
import { entriesOf, isOurs, programOf } from "./type-surface.js";

/** Returns the declaration file of each entry that applications import. */
export const applicationEntries = (root: string): Map<string, string> =>
  new Map([...entriesOf(root)].filter(([entry]) => !isServerPath([entry])));

const withoutDocs = (text: string): string =>
  text.replace(/^ *\/\*\*[\s\S]*?\*\/\n?/gm, (doc) =>
    doc.includes("@internal") ? "/** @internal */\n" : "",
  );

/** @param root a built checkout */
export function packDeclarations(root: string): Uint8Array {
  const files: Record<string, string> = {};
  for (const { exports, folder, name } of packagesOf(root)) {
    const manifest = JSON.stringify({ name, type: "module", exports });
    files[relative(root, join(folder, "package.json"))] = manifest;
  }
  const program = programOf([...applicationEntries(root).values()]);
  for (const { fileName, text } of program.getSourceFiles().filter(isOurs)) {
    files[relative(root, fileName)] = withoutDocs(text);
  }
  return brotliCompressSync(JSON.stringify(files));
}

/** Returns a checkout within the empty `folder` that has only declarations. */
export function unpackDeclarations(file: string, folder: string): string {
  const root = join(folder, "release");
  const files: Record<string, string> = JSON.parse(
    String(brotliDecompressSync(readFileSync(file))),
  );
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  // The release's packages find each other first, and third-party packages one folder further up.
  mkdirSync(join(root, "node_modules", "@millrace"), { recursive: true });
  for (const each of packagesOf(root)) {
    symlinkSync(each.folder, join(root, "node_modules", each.name), "junction");
  }
  symlinkSync(join(ownRoot, "node_modules"), join(folder, "node_modules"), "junction");
  return root;
}
