import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { compiledFile, compileKernels } from "./compile-kernels.js";

it("the committed WebAssembly is what the kernels compile to (npm run kernels)", async () => {
  expect(readFileSync(compiledFile, "utf8")).toBe(await compileKernels());
});
