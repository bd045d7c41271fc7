// Defines a global `require` until `removeTemporaryRequire` is called. See `ws.ts`.

import { createRequire } from "node:module";

const isNeeded = !("require" in globalThis);
if (isNeeded) {
  // Only built-in modules are loaded with it, so any absolute path serves as its base.
  Object.assign(globalThis, { require: createRequire(process.execPath) });
}

export function removeTemporaryRequire(): void {
  if (isNeeded) {
    Reflect.deleteProperty(globalThis, "require");
  }
}
