// Runs the kernels as WebAssembly, which is three to five times as fast as JavaScript.

import { COMPILED_KERNELS } from "./compiled-kernels.js";
import { javaScriptEngine } from "./javascript-engine.js";
import { type KernelInstance, type Kernels, Workspaces } from "./workspaces.js";

const PAGE_BYTES = 64 * 1024;

interface PlatformGlobals {
  atob(base64: string): string;
  readonly WebAssembly: {
    readonly Module: new (binary: Uint8Array) => object;
    readonly Memory: new (pages: { initial: number }) => { readonly buffer: ArrayBuffer };
    readonly Instance: new (module: object, imports: object) => { readonly exports: Kernels };
  };
}

const platform = globalThis as unknown as PlatformGlobals;

/** Null: the platform has refused the module. */
let compiled: object | null | undefined;

function compile(): object | null {
  const binary = Uint8Array.from(platform.atob(COMPILED_KERNELS), (char) => char.charCodeAt(0));
  try {
    return new platform.WebAssembly.Module(binary);
  } catch {
    // `node --jitless`, a Content-Security-Policy, or an engine without SIMD.
    return null;
  }
}

/** Returns undefined where the platform refuses the module or the memory. */
export function webAssemblyEngine(length: number): KernelInstance | undefined {
  if (compiled === undefined) {
    compiled = compile();
  }
  if (compiled === null) {
    return undefined;
  }
  const { Instance, Memory } = platform.WebAssembly;
  try {
    const memory = new Memory({ initial: Math.ceil(length / PAGE_BYTES) });
    const { exports } = new Instance(compiled, { env: { memory } });
    return { bytes: new Uint8Array(memory.buffer), kernels: exports };
  } catch (error) {
    // Each memory reserves gigabytes of address space, which `ulimit -v` may deny.
    if (error instanceof RangeError) {
      return undefined;
    }
    throw error;
  }
}

/** WebAssembly where the platform allows it, and JavaScript elsewhere. */
export const fastestWorkspaces: Workspaces = new Workspaces(
  (length) => webAssemblyEngine(length) ?? javaScriptEngine(length),
);
