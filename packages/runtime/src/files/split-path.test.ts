import { posix, win32 } from "node:path";
import { expect, it } from "vitest";
import { splitPath } from "./split-path.js";

it.each([
  "orders-0",
  ".",
  "/",
  "/orders-0",
  "../data/orders-0//",
  "C:\\",
  "C:orders-0",
  "C:\\orders-0",
  "C:\\Zoë's work\\data/orders-0",
  ".\\data\\orders-0\\",
  "\\\\server\\share\\orders-0",
  "\\\\?\\C:\\data",
])("splits %s as Node does", (path) => {
  for (const system of [posix, win32]) {
    const expected = { parent: system.dirname(path), name: system.basename(path) };
    expect(splitPath(path, system === win32)).toEqual(expected);
  }
});
