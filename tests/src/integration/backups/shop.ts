// A simulated shop whose transactions tie orders, a group, invoices and delayed reminders together.

import { Consumer } from "@millrace/client-consumer";
import { GroupResults } from "@millrace/client-producer/transactions";
import type { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import type { Site } from "../../harnesses/sim/site.js";
import { valuesOf } from "./world.js";

type Stop = () => Promise<unknown>;

export const clientOf = ({ client, host }: Site): Millrace =>
  new Millrace({ runtime: client.runtime, bootstrap: host.urls });

/** Repeats a step until the returned function is called. */
export function repeat(step: (count: number) => Promise<unknown>): Stop {
  let isOver = false;
  const running = (async (): Promise<void> => {
    for (let count = 0; !isOver; count++) {
      await step(count);
    }
  })();
  return () => {
    isOver = true;
    return running;
  };
}

function startBilling(site: Site): Stop {
  const ending = new AbortController();
  const { client } = site;
  // The SDK imports the code of transactions at run time, which a simulation cannot wait for.
  const consumer = new Consumer({
    client,
    group: "billing",
    topics: "orders",
    from: "earliest",
    outlet: {
      prepare: () => Promise.resolve(),
      send: () => Promise.reject(new Error("the shop has no dead letters")),
      results: (reader) => Promise.resolve(new GroupResults(client, reader)),
    },
  });
  const running = consumer.run(
    (order, tx) => {
      tx.send({ topic: "invoices", value: order.value });
      tx.send({ topic: "reminders", value: order.value, delayMs: 400 });
    },
    { transactional: true, concurrency: 8, signal: ending.signal },
  );
  return () => {
    ending.abort();
    return running.then(() => consumer.close());
  };
}

/** Resolves when the first reminder has arrived. */
export async function startShop(simulation: Simulation, site: Site): Promise<Stop> {
  for (const topic of ["orders", "invoices", "reminders"]) {
    await site.admin.createTopic(topic, { partitions: 3, ifNotExists: true });
  }
  const stopBilling = startBilling(site);
  const producer = clientOf(site).producer();
  const stopOrders = repeat(async (count) => {
    await producer.send({ topic: "orders", value: `v${count}` });
    await simulation.sleep(40);
  });
  await site.until(async () => (await site.endOffsets("reminders")).some(Boolean));
  return () => Promise.all([stopOrders(), stopBilling()]);
}

/** Bills the remaining orders, and returns the sorted values of the three topics. */
export async function finishShop(
  simulation: Simulation,
  site: Site,
): Promise<Record<"invoices" | "orders" | "reminders", string[]>> {
  const read = async (topic: string): Promise<string[]> => valuesOf(await site.read(topic)).sort();
  const stop = startBilling(site);
  const orders = await read("orders");
  const untilMs = simulation.nowMs + 60_000;
  while ((await read("invoices")).length < orders.length && simulation.nowMs < untilMs) {
    await simulation.sleep(1000);
  }
  await simulation.sleep(5000);
  await stop();
  return { orders, invoices: await read("invoices"), reminders: await read("reminders") };
}
