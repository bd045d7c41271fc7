// npm run kernels
//
// Compiles packages/runtime/src/codecs/kernels to WebAssembly with AssemblyScript, and writes the
// module into a source file. That file is committed, so that tests and bundlers need no further
// step; a test compares it with the sources.

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import asc from "assemblyscript/asc";

const runtime = fileURLToPath(new URL("../packages/runtime", import.meta.url));
export const compiledFile = join(runtime, "src/codecs/compiled-kernels.ts");

const flags = ["-O3", "--runtime", "stub", "--importMemory", "--enable", "simd"];

/**
 * Returns a file of the kernels as AssemblyScript, or null if there is none of that name.
 * @param {string} path
 */
function readFile(path) {
  const name = basename(path);
  const file = join(runtime, name === "memory.ts" ? "assembly" : "src/codecs/kernels", name);
  if (!existsSync(file)) {
    return null;
  }
  return readFileSync(file, "utf8")
    .replaceAll(": number", ": i32")
    .replaceAll('.js";', '";')
    .replace(/^(export )?function /gm, "@inline $&");
}

/** @returns {Promise<string>} the text of `compiledFile` */
export async function compileKernels() {
  let binary;
  const { error, stderr } = await asc.main(["index.ts", "--outFile", "kernels.wasm", ...flags], {
    readFile,
    writeFile: (_name, contents) => {
      binary = contents;
    },
  });
  if (error !== null) {
    throw new Error(`the kernels do not compile:\n${stderr.toString()}`, { cause: error });
  }
  const base64 = Buffer.from(binary).toString("base64");
  return `// Generated from ./kernels by \`npm run kernels\`. Do not edit.

/** A WebAssembly module in Base64. It imports \`env.memory\`. */
export const COMPILED_KERNELS: string = \`
${base64.match(/.{1,100}/g).join("\n")}
\`;
`;
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href) {
  writeFileSync(compiledFile, await compileKernels());
}
