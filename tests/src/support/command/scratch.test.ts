import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { describe, expect, it } from "vitest";

const module = new URL("../../../dist/support/command/scratch.js", import.meta.url).href;
const program = `
  import { writeFileSync } from "node:fs";
  import { scratchFolder } from ${JSON.stringify(module)};
  const folders = [scratchFolder("test"), scratchFolder("test")];
  writeFileSync(folders[1] + "/file", "");
  console.log(JSON.stringify(folders));
  setInterval(() => {}, 1_000);
`;

// On Windows, `kill` cannot stand in for Ctrl-C.
describe.skipIf(process.platform === "win32")("scratchFolder", () => {
  it("is gone after Ctrl-C", async () => {
    const child = spawn(process.execPath, ["--input-type=module", "--eval", program]);
    const [line] = (await once(child.stdout, "data")) as [Buffer];
    const folders = JSON.parse(line.toString()) as string[];
    expect(folders.map((folder) => existsSync(folder))).toEqual([true, true]);
    child.kill("SIGINT");
    expect(await once(child, "exit")).toEqual([130, null]);
    expect(folders.map((folder) => existsSync(folder))).toEqual([false, false]);
  });
});
