// npm run verify -- deploys
//
// Rolling deploys of a service of two real processes, whose handlers take a second and use their
// signal. Then further deploys close each process with too short a timeout. The exit code is 1 if a record
// is lost, starts twice in a deploy with enough time, or has not exactly one invoice.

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
  hasty: { kind: "whole", default: 5, help: "further deploys, whose closes time out" },
});

const GROUPS = ["group", "transactional", "queue"];
const SEND_INTERVAL_MS = 125;
const program = new URL("service.js", import.meta.url);

/** How often the processes have printed each line. */
const lineCounts = new Map<string, number>();
const countOf = (line: string): number => lineCounts.get(line) ?? 0;

/** Resolves when the process is ready, with the function that stops it. */
async function startService(url: string): Promise<(signal: "SIGINT" | "SIGTERM") => Promise<void>> {
  const readyCount = countOf("ready");
  const service = new WorkerProcess(program, [url], ["ignore", "pipe", "inherit"]);
  createInterface(service.child.stdout as Readable).on("line", (line) =>
    lineCounts.set(line, countOf(line) + 1),
  );
  await until("a new process", () => countOf("ready") > readyCount);
  return async (signal) => {
    const { code } = await service.kill(signal);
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
await rig.client.admin().createTopic("invoices");
const stops = [await startService(rig.url), await startService(rig.url)];
const producer = rig.client.producer();
const load = new Loops({ pauseMs: SEND_INTERVAL_MS });
load.repeat(async (id) => {
  await producer.send({ topic: "orders", key: `${id}`, value: `${id}` });
  ids.push(id);
});
async function deploy(count: number, signal: "SIGINT" | "SIGTERM"): Promise<void> {
  for (let replaced = 0; replaced < 2 * count; replaced++) {
    stops.push(await startService(rig.url));
    await stops.shift()?.(signal);
  }
}

async function countWrongInvoices(): Promise<number> {
  await using consumer = rig.client.consumer({ topics: "invoices", from: "earliest" });
  const counts = new Map<number, number>();
  for await (const record of consumer.records({ until: "end" })) {
    const id = Number(record.text());
    counts.set(id, (counts.get(id) ?? 0) + 1);
  }
  return ids.filter((id) => counts.get(id) !== 1).length;
}

await deploy(values.deploys, "SIGTERM");
const repeats = GROUPS.map(
  (group) => ids.filter((id) => countOf(`started ${group} ${id}`) > 1).length,
);
await deploy(values.hasty, "SIGINT");
await load.stop();
await comesTrue(() => GROUPS.every((group) => lostBy(group) === 0), { pollMs: 200 });
await comesTrue(async () => (await countWrongInvoices()) === 0, { pollMs: 500 });
await Promise.all(stops.map((stop) => stop("SIGTERM")));
for (const [index, group] of GROUPS.entries()) {
  console.log(
    `${group}: ${ids.length} records, ${lostBy(group)} lost, ${repeats[index]} started twice in ${values.deploys} clean deploys`,
  );
}
const wrongInvoices = await countWrongInvoices();
console.log(
  `${values.hasty} deploys timed out: ${wrongInvoices} records have not exactly one invoice`,
);
if ([wrongInvoices, ...repeats, ...GROUPS.map(lostBy)].some((count) => count > 0)) {
  process.exitCode = 1;
}
