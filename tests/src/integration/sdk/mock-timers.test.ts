import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it } from "vitest";

const enable = `(await import("node:test")).mock.timers.enable({ apis: ["setTimeout"] });`;
const load = `const { createTestBroker } = await import("@millrace/testing");`;
const advance = `
  const broker = await createTestBroker();
  console.log(await broker.advance("1d").then(() => "advanced", ({ message }) => message));
  process.exit();`;

it.each([
  { first: "Millrace", program: load + enable, printed: "advanced", warns: false },
  { first: "node:test's mock timers", program: enable + load, printed: "mock timers", warns: true },
])("advance ends with $first first", async ({ printed, program, warns }) => {
  const args = ["--input-type=module", "--eval", program + advance];
  const { stderr, stdout } = await promisify(execFile)(process.execPath, args);
  expect(stdout).toContain(printed);
  expect(stderr.includes("MillraceWarning")).toBe(warns);
});
