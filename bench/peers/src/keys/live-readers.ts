// Many live readers, each with a key and a connection of its own, as web pages have. Each record is for
// one of them. The readers run in a thread that ends with their server, so no side inherits garbage.

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { Medians } from "../medians.js";
import type { LiveLoad } from "./live-load.js";
import { indexedBroker, type Setting, scratchServer } from "./setting.js";

export async function compareLiveReaders(setting: Setting): Promise<void> {
  const medians = new Medians();
  for (const name of setting.hasPeers ? (["Millrace", "NATS"] as const) : (["Millrace"] as const)) {
    const { address, pids, stop } = await (name === "NATS"
      ? scratchServer("nats")
      : indexedBroker());
    const workerData: LiveLoad = { ...setting, name, address, pids };
    const worker = new Worker(new URL("live-load.js", import.meta.url), { workerData });
    worker.on("message", (figures: Record<string, number>) => medians.add(name, figures));
    await once(worker, "exit");
    await stop();
  }
  medians.print({ json: false });
}
