import { expect, it } from "vitest";
import { hasVersion } from "./tools.js";

it.skipIf(process.platform === "win32").each([
  ["echo gcc 12.2.0", "16", false],
  ["echo x86_64-linux-gcc 16.2.0", "16", true],
  ["echo Apache Maven 3.9.11", "3.10", false],
  ["echo go version go1.27.5", "1.27", true],
  ["no-such-program --version", "1", false],
])("`%s` is at least %s: %s", async (command, oldest, isRecent) => {
  expect(await hasVersion(command, oldest)).toBe(isRecent);
});
