// npm run verify -- deploys
//
// Rolling deploys of a service of two real processes, whose handlers take a second and use their
// signal. The exit code is 1 if a record is lost, or starts twice.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Millrace } from "millrace";
import { commandOptions } from "../../support/command/options.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { BrokerProcess } from "../../support/process/broker-process.js";
import { comesTrue, until } from "../../support/process/until.js";

const about = "Rolling deploys of a service whose handlers use their signal.";
const values = commandOptions("deploys", about, {
  deploys: { kind: "count", default: 20, help: "each replaces both processes in turn" },
});

const GROUPS = ["group", "transactional", "queue"];
const SEND_INTERVAL_MS = 125;
const program = fileURLToPath(new URL("service.js", import.meta.url));

/** How often the processes have printed each line. */
const lineCounts = new Map<string, number>();
const countOf = (line: string): number => lineCounts.get(line) ?? 0;

/** Resolves when the process is ready, with the function that stops it. */
async function startService(url: string): Promise<() => Promise<void>> {
  const readyCount = countOf("ready");
  const child = spawn(process.execPath, [program, url], { stdio: ["ignore", "pipe", "inherit"] });
  const closed = once(child, "close");
  const kill = (): void => void child.kill("SIGKILL");
  process.once("exit", kill);
  createInterface(child.stdout).on("line", (line) => lineCounts.set(line, countOf(line) + 1));
  await until("a new process", () => countOf("ready") > readyCount);
  return async () => {
    child.kill("SIGTERM");
    const [code] = await closed;
    process.off("exit", kill);
    if (code !== 0) {
      throw new Error(`a process of the service ended with ${code}`);
    }
  };
}

const broker = await BrokerProcess.start({ dataDirectory: scratchFolder("deploys") });
const client = new Millrace(broker.url);
const ids: number[] = [];
let isSending = true;

async function send(): Promise<void> {
  const producer = client.producer();
  for (let id = 0; isSending; id++) {
    await producer.send({ topic: "orders", key: `${id}`, value: `${id}` });
    ids.push(id);
    await sleep(SEND_INTERVAL_MS);
  }
}

const lostBy = (group: string): number =>
  ids.filter((id) => countOf(`completed ${group} ${id}`) === 0).length;

try {
  await client.admin().createTopic("orders", { partitions: 6 });
  const stops = [await startService(broker.url), await startService(broker.url)];
  const sending = send();
  for (let replaced = 0; replaced < 2 * values.deploys; replaced++) {
    stops.push(await startService(broker.url));
    await stops.shift()?.();
  }
  isSending = false;
  await sending;
  await comesTrue(() => GROUPS.every((group) => lostBy(group) === 0), { pollMs: 200 });
  await Promise.all(stops.map((stop) => stop()));
} finally {
  await client.close();
  await broker.kill();
}
for (const group of GROUPS) {
  const repeated = ids.filter((id) => countOf(`started ${group} ${id}`) > 1).length;
  console.log(
    `${group}: ${values.deploys} deploys, ${ids.length} records, ${lostBy(group)} lost, ${repeated} started twice`,
  );
  if (lostBy(group) + repeated > 0) {
    process.exitCode = 1;
  }
}
