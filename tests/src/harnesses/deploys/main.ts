// npm run verify -- deploys
//
// Rolling deploys of a service of two real processes, whose handlers take a second and use their
// signal. The exit code is 1 if a record is lost, or starts twice.

import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { commandOptions } from "../../support/command/options.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { comesTrue, until } from "../../support/process/until.js";
import { Loops } from "../rig/loops.js";
import { Rig } from "../rig/rig.js";
import { WorkerProcess } from "../rig/worker-process.js";

const about = "Rolling deploys of a service whose handlers use their signal.";
const values = commandOptions("deploys", about, {
  deploys: { kind: "count", default: 20, help: "each replaces both processes in turn" },
});

const GROUPS = ["group", "transactional", "queue"];
const SEND_INTERVAL_MS = 125;
const program = new URL("service.js", import.meta.url);

/** How often the processes have printed each line. */
const lineCounts = new Map<string, number>();
const countOf = (line: string): number => lineCounts.get(line) ?? 0;

/** Resolves when the process is ready, with the function that stops it. */
async function startService(url: string): Promise<() => Promise<void>> {
  const readyCount = countOf("ready");
  const service = new WorkerProcess(program, [url], ["ignore", "pipe", "inherit"]);
  createInterface(service.child.stdout as Readable).on("line", (line) =>
    lineCounts.set(line, countOf(line) + 1),
  );
  await until("a new process", () => countOf("ready") > readyCount);
  return async () => {
    const { code } = await service.kill("SIGTERM");
    if (code !== 0) {
      throw new Error(`a process of the service ended with ${code}`);
    }
  };
}

const ids: number[] = [];
const lostBy = (group: string): number =>
  ids.filter((id) => countOf(`completed ${group} ${id}`) === 0).length;

await using rig = await Rig.standalone(scratchFolder("deploys"));
await rig.client.admin().createTopic("orders", { partitions: 6 });
const stops = [await startService(rig.url), await startService(rig.url)];
const producer = rig.client.producer();
const load = new Loops({ pauseMs: SEND_INTERVAL_MS });
load.repeat(async (id) => {
  await producer.send({ topic: "orders", key: `${id}`, value: `${id}` });
  ids.push(id);
});
for (let replaced = 0; replaced < 2 * values.deploys; replaced++) {
  stops.push(await startService(rig.url));
  await stops.shift()?.();
}
await load.stop();
await comesTrue(() => GROUPS.every((group) => lostBy(group) === 0), { pollMs: 200 });
await Promise.all(stops.map((stop) => stop()));
for (const group of GROUPS) {
  const repeated = ids.filter((id) => countOf(`started ${group} ${id}`) > 1).length;
  console.log(
    `${group}: ${values.deploys} deploys, ${ids.length} records, ${lostBy(group)} lost, ${repeated} started twice`,
  );
  if (lostBy(group) + repeated > 0) {
    process.exitCode = 1;
  }
}
