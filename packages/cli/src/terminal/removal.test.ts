import { PassThrough, Readable } from "node:stream";
import { expect, it, vi } from "vitest";
import { isRemovalAccepted } from "./removal.js";
import { Terminal } from "./terminal.js";

vi.mock("@millrace/client-admin", () => ({
  planRemoval: async () => ({ lines: [], losesRecords: true }),
}));

it.each([
  ["asks on a terminal", true, {}, false],
  ["does not ask if standard error is redirected", false, {}, true],
  ["does not ask with --json", true, { json: true }, true],
])("%s", async (_, isTTY, options, isAccepted) => {
  const stdin = Object.assign(Readable.from([Buffer.from("n\n")]), { isTTY: true });
  const stderr = Object.assign(new PassThrough(), { isTTY });
  const terminal = new Terminal({ stdin, stdout: new PassThrough(), stderr }, {});
  const context = { terminal, signal: new AbortController().signal };
  expect(await isRemovalAccepted(context, {}, {}, options)).toBe(isAccepted);
});
