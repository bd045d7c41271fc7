import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { millrace, type Result } from "../../support/cli/millrace.js";
import { ClusterProcesses } from "../../support/process/cluster-processes.js";

interface Quorum {
  readonly controllerId: number;
  readonly voters: readonly { readonly nodeId: number }[];
}

it("millrace cluster quorum, upgrade and recover tell who decides, and let a survivor go on alone", async () => {
  const directory = await mkdtemp(join(tmpdir(), "millrace-quorum-"));
  const cluster = await ClusterProcesses.start({ brokers: 3, directory });
  onTestFinished(async () => {
    await cluster.killAll();
    await rm(directory, { recursive: true, force: true });
  });
  const run = (...parameters: string[]): Promise<Result> => millrace(["cluster", ...parameters]);
  const bootstrap = ["--bootstrap", cluster.urls.join(",")];
  const votersAre = async (expected: readonly number[]): Promise<Quorum> => {
    for (;;) {
      const { stdout } = await run("quorum", "--json", ...bootstrap);
      const quorum = JSON.parse(stdout || '{"voters":[]}') as Quorum;
      if (quorum.voters.map(({ nodeId }) => nodeId).join() === expected.join()) {
        return quorum;
      }
      await sleep(50);
    }
  };

  // The third broker makes voters of all.
  await votersAre([0, 1, 2]);
  expect((await run("upgrade", ...bootstrap)).stdout).toContain("version 21");
  expect((await run("upgrade", ...bootstrap)).stdout).toContain("the newest that this release");

  const alone = await run("quorum", "--voters", "0", ...bootstrap);
  expect(alone.stderr).toContain("One voter becomes three again");
  await votersAre([0, 1, 2]);

  await cluster.killAll();
  const survivor = cluster.indexOf(2);
  const { dataDirectory } = cluster.processOptions(survivor);
  const plan = await run("recover", dataDirectory);
  expect(plan.stdout).toContain("The voters were 0, 1, 2.");
  expect(plan.stderr).toContain("Nothing was changed.");
  const recovered = await run("recover", dataDirectory, "--apply", "--yes");
  expect(recovered.stdout).toContain("Broker 2 decides alone from its next start on.");
  await cluster.start(survivor);
  expect(await votersAre([2])).toMatchObject({ controllerId: 2 });
});
