// npm run verify -- streams-kill
//
// Real processes: the flights application grows from one worker to three and shrinks again, while
// kill -9 hits a worker, the broker or both. Exit code 1 when the results differ from those of SQL.

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { commandOptions } from "../../support/command/options.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { loadFlights } from "../../support/flights/flights.js";
import { FlightsRun } from "../../support/flights/flights-run.js";
import { comesTrue } from "../../support/process/until.js";
import { randomFrom } from "../rig/random.js";
import { Rig } from "../rig/rig.js";
import { WorkerProcess } from "../rig/worker-process.js";

const RESULTS_TIMEOUT_MS = 120_000;
const WORKER = new URL("flights-worker.js", import.meta.url);

const about = "Kills the workers of a stream application, its broker, or both.";
const { rounds, seed } = commandOptions("streams-kill", about, {
  rounds: { kind: "count", default: 50, help: "how many kills" },
  seed: { kind: "seed", help: "the same moments again" },
});
const random = randomFrom(seed);
const folder = scratchFolder("streams-kill");

/** The second worker keeps its state in memory, and the others on disk. */
function startWorker(url: string, index: number): WorkerProcess {
  const directory = index === 1 ? [] : [join(folder, `state-${index}`)];
  return new WorkerProcess(WORKER, [url, ...directory]);
}

async function untilResults(count: number): Promise<void> {
  if (!(await comesTrue(() => run.results.length >= count, { timeoutMs: RESULTS_TIMEOUT_MS }))) {
    throw new Error(`the results stopped at ${run.results.length}: ${run.problem}`);
  }
}

await using rig = await Rig.standalone(folder, ["--set", "group.disconnect.grace.ms=200"]);
const { client, cluster, url } = rig;
const flights = loadFlights();
const run = new FlightsRun(client, flights, random);
const workers: WorkerProcess[] = [];
try {
  await run.createTopics({ partitions: 4 });
  const collecting = run.collect();
  for (let round = 1; round <= rounds; round++) {
    const wanted = [1, 2, 3, 3, 2][Math.floor(round / 2) % 5] as number;
    await Promise.all(workers.splice(wanted).map((worker) => worker.kill()));
    while (workers.length < wanted) {
      workers.push(startWorker(url, workers.length));
    }
    // The kill falls into the work: after new results, and while more flights arrive.
    const share = Math.floor(flights.length / rounds / 4);
    const before = run.results.length;
    await run.send(share);
    await untilResults(before + 1);
    const sending = [0, 1, 2].map((part) => sleep(part * 60).then(() => run.send(share)));
    await sleep(random() * 200);
    const victim = ["a worker", "the broker", "both"][Math.floor(random() * 3)];
    if (victim !== "the broker") {
      const index = Math.floor(random() * workers.length);
      await workers[index]?.kill();
      workers[index] = startWorker(url, index);
    }
    if (victim !== "a worker") {
      await cluster.restart(0, "SIGKILL");
    }
    await Promise.all(sending);
    console.log(
      `round ${round}/${rounds}: ${wanted} workers, killed ${victim}; ${run.results.length} results`,
    );
  }
  await run.finish();
  await untilResults(run.expected.length);
  // A surplus result would follow within a few commits.
  await sleep(1_000);
  await client.close();
  await collecting;
  console.log(
    run.problem ?? `all ${run.expected.length} results equal those of SQL (seed ${seed})`,
  );
  process.exitCode = run.problem === undefined ? 0 : 1;
} finally {
  for (const worker of workers) {
    worker[Symbol.dispose]();
  }
}
