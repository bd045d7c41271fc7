// Runs the kernels as JavaScript, which works everywhere.

import * as kernels from "./kernels/index.js";
import { createMemory, withMemory } from "./kernels/memory.js";
import { type KernelInstance, Workspaces } from "./workspaces.js";

export function javaScriptEngine(length: number): KernelInstance {
  const memory = createMemory(length);
  return {
    bytes: memory.bytes,
    kernels: {
      foldCrc32c: withMemory(memory, kernels.foldCrc32c),
      readLz4Block: withMemory(memory, kernels.readLz4Block),
      writeLz4Block: withMemory(memory, kernels.writeLz4Block),
      readSnappyElements: withMemory(memory, kernels.readSnappyElements),
      writeSnappyElements: withMemory(memory, kernels.writeSnappyElements),
    },
  };
}

export const javaScriptWorkspaces: Workspaces = new Workspaces(javaScriptEngine);
