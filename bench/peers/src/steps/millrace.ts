// Millrace in the comparison of steps. Every job passes through its queue.

import { setTimeout as sleep } from "node:timers/promises";
import { cpuSeconds } from "@millrace/tests/proc";
import { defineQueue, json, Millrace } from "millrace";
import { scratchServer } from "../keys/setting.js";
import {
  AT_ONCE,
  CHILDREN,
  DELETION_MS,
  type Engine,
  fiveSteps,
  NOTIFICATION_MS,
  type Workload,
} from "./setting.js";

/** A broker deletes steps at every twelfth check of retention. */
const CHECK_MS = DELETION_MS / 12;

export async function startMillrace(): Promise<Engine> {
  const server = await scratchServer("millrace", [
    "--set",
    `log.retention.check.interval.ms=${CHECK_MS}`,
  ]);
  const client = new Millrace(server.address);
  const options = { data: json<Workload>(), result: json(), steps: true, keepMs: 1_000 };
  const queue = client.queue(defineQueue("agents", options));
  const pages = client.queue(defineQueue("pages", { result: json() }));
  const notified = new Set<string>();
  let parentStarts = 0;
  void pages.work(({ data }) => data, { concurrency: AT_ONCE });
  void queue.work(
    async (job) => {
      if (job.data === "parent") {
        parentStarts += 1;
        return await job.children("parts", pages, CHILDREN);
      }
      const sum = await fiveSteps((name, work) => job.step(name, work));
      if (job.data !== "notified") {
        return sum;
      }
      if (!notified.has(job.jobId)) {
        notified.add(job.jobId);
        void sleep(NOTIFICATION_MS).then(() => queue.notify(job.jobId, "go", true));
      }
      return await job.waitFor("go");
    },
    { concurrency: AT_ONCE },
  );
  return {
    get parentStarts() {
      return parentStarts;
    },
    run: async (workload) => await queue.result((await queue.add(workload)).jobId),
    cpuMs: () => 1_000 * cpuSeconds([process.pid, ...server.pids]),
    async [Symbol.asyncDispose]() {
      await client.close();
      await server.stop();
    },
  };
}
