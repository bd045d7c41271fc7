// npm run verify -- exactly-once
//
// Real processes: orders come in, a service makes an invoice of each, and kill -9 hits the service, the broker or both at a random
// moment. In every second round, the service gets a `close` that times out instead. Exit code 1 when an order has no invoice, or more than one.

import { setTimeout as sleep } from "node:timers/promises";
import type { Millrace } from "millrace";
import { commandLine, commandOptions } from "../../support/command/options.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { comesTrue } from "../../support/process/until.js";
import { randomFrom } from "../rig/random.js";
import { Rig } from "../rig/rig.js";
import { WorkerProcess } from "../rig/worker-process.js";

const ORDERS_PER_ROUND = 300;
/** After a kill every order has its invoice within this time. */
const INVOICE_TIMEOUT_MS = 600_000;

const about =
  "Kills a service that makes an invoice of each order, its broker, or both, or closes it too fast.";
const { rounds, seed } = commandOptions("exactly-once", about, {
  rounds: { kind: "count", default: 20, help: "how many kills and closes" },
  seed: { kind: "seed", help: "the same moments again" },
});
const random = randomFrom(seed);

const startService = (url: string): WorkerProcess =>
  new WorkerProcess(new URL("service.js", import.meta.url), [url]);

/** How many invoices each order has. */
async function follow(client: Millrace, counts: Map<string, number>): Promise<void> {
  for await (const record of client.consumer({ topics: "invoices", from: "earliest" })) {
    const order = record.text() ?? "";
    counts.set(order, (counts.get(order) ?? 0) + 1);
  }
}

async function main(): Promise<number> {
  const flags = ["--set", "group.disconnect.grace.ms=200"];
  await using rig = await Rig.standalone(scratchFolder("exactly-once"), flags);
  const { client, cluster, url } = rig;
  for (const topic of ["orders", "invoices"]) {
    await client.admin().createTopic(topic, { partitions: 4, config: { "key.index": "true" } });
  }
  const invoices = new Map<string, number>();
  const following = follow(client, invoices);
  const producer = client.producer({ deliveryTimeoutMs: 300_000 });
  let service = startService(url);
  let ordered = 0;
  const problem = (): string | undefined => {
    const doubled = [...invoices].filter(([, count]) => count > 1);
    return doubled.length > 0
      ? `${doubled.length} orders have more than one invoice, such as ${doubled[0]?.[0]}`
      : undefined;
  };
  try {
    for (let round = 1; round <= rounds; round++) {
      const sent = Array.from({ length: ORDERS_PER_ROUND }, async () => {
        const order = String(ordered++);
        await sleep(random() * 600);
        await producer.send({ topic: "orders", key: String(ordered % 50), value: order });
      });
      const afterMs = Math.round(100 + random() * 500);
      const isClose = round % 2 === 0;
      const victim = isClose ? "service" : ["service", "broker", "both"][Math.floor(random() * 3)];
      await sleep(afterMs);
      if (victim !== "broker") {
        await service.kill(isClose ? "SIGTERM" : "SIGKILL");
        service = startService(url);
      }
      if (victim !== "service") {
        await cluster.restart(0, "SIGKILL");
      }
      await Promise.all(sent);
      const isDecided = (): boolean => invoices.size >= ordered || problem() !== undefined;
      await comesTrue(isDecided, { pollMs: 20, timeoutMs: INVOICE_TIMEOUT_MS });
      const missing = ordered - invoices.size;
      const found = problem() ?? (missing > 0 ? `${missing} orders have no invoice` : undefined);
      console.log(
        `round ${round}/${rounds}: ${isClose ? "closed" : "killed"} ${victim} after ${afterMs} ms; ${ordered} orders, ${found ?? "each with one invoice"}`,
      );
      if (found !== undefined) {
        console.error(
          `replay the moments: ${commandLine("exactly-once", { rounds: round, seed })}`,
        );
        return 1;
      }
    }
    return 0;
  } finally {
    await service.kill();
    await client.close();
    await following;
  }
}

process.exitCode = await main();
