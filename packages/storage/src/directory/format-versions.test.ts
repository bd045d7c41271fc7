import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { DataDirectory, type FormatRange } from "./data-directory.js";

/** Starts with each release in turn on one directory, and stops again. */
async function releases(...reads: FormatRange[]): Promise<void> {
  const { simulation, runtime } = createSimRuntime();
  await simulation.run(async () => {
    for (const formats of reads) {
      const options = { runtime, path: "/data", nodeId: 0, clusterId: "one", formats };
      await (await DataDirectory.open(options)).release();
    }
  });
}

it("lets the next release take a directory over, and this one take it back", async () => {
  await releases({ oldest: 1, newest: 1 }, { oldest: 1, newest: 2 }, { oldest: 1, newest: 1 });
  await releases({ oldest: 1, newest: 2 }, { oldest: 1, newest: 1 });
});

it("says which release can read a directory that this one cannot", async () => {
  await expect(releases({ oldest: 2, newest: 2 }, { oldest: 1, newest: 1 })).rejects.toThrow(
    /newer.*format 2/,
  );
  await expect(releases({ oldest: 1, newest: 1 }, { oldest: 2, newest: 3 })).rejects.toThrow(
    /format 1.*2 to 3/,
  );
});
