import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { Results } from "./results.js";
import { runSteps } from "./runner.js";
import { allSteps, runs, shardOf } from "./steps.js";
import { printSummary } from "./summary.js";
import { tools } from "./tools.js";

// The steps run in bash.
it.skipIf(process.platform === "win32")(
  "resumes only the passed steps of the same files",
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "millrace-ci-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const steps = ["true", "false"].map((name) => ({
      name,
      command: `printf x >> "${folder}/${name}" && ${name}`,
    }));
    const runCounts = async (tree, options) => {
      const results = new Results(join(folder, "results"), tree);
      await runSteps(steps, results, options);
      expect(printSummary(steps, results)).toBe(1);
      return steps.map(({ name }) => readFileSync(join(folder, name)).length);
    };
    expect(await runCounts("one", { resumes: true })).toEqual([1, 1]);
    expect(await runCounts("one", { resumes: true })).toEqual([1, 2]);
    expect(await runCounts("one", {})).toEqual([2, 3]);
    expect(await runCounts("other", { resumes: true })).toEqual([3, 4]);
  },
);

it.skipIf(process.platform === "win32")("starts no step beside one that runs alone", async () => {
  const folder = mkdtempSync(join(tmpdir(), "millrace-ci-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const steps = ["a", "b", "c"].map((name) => ({
    name,
    command: `cd "${folder}" && printf ${name} >> order && sleep 0.2 && printf ${name} >> order`,
    runsAlone: name === "b",
  }));
  await runSteps(steps, new Results(join(folder, "results"), "one"));
  expect(readFileSync(join(folder, "order"), "utf8")).toBe("aabbcc");
});

it("gives each step its own name, and only tools that it can install", () => {
  expect(new Set(allSteps.map(({ name }) => name)).size).toBe(allSteps.length);
  expect(new Set(allSteps.flatMap((step) => step.tools ?? []))).toEqual(
    new Set(Object.keys(tools)),
  );
});

it("gives each step to one shard", () => {
  const shards = [1, 2, 3].map((number) => shardOf(runs.nightly, `${number}/3`));
  expect(new Set(shards.flat())).toEqual(new Set(runs.nightly));
  expect(shards.flat()).toHaveLength(runs.nightly.length);
  expect(["0/3", "4/3", "2"].filter((shard) => shardOf(runs.nightly, shard))).toEqual([]);
});
