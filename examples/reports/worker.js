// Makes reports. A report has one child job for each month, and a large one needs an approval.
// It holds no worker while it waits for either.

import { setTimeout as sleep } from "node:timers/promises";
import { Millrace } from "millrace";
import * as queues from "./queues.js";

const STEPS = 10;
const STEP_MS = 200;
const APPROVAL_FROM_TOTAL = 100;

const client = new Millrace(process.argv[2] ?? "ws://127.0.0.1:9092");
process.once("SIGTERM", () => void client.close());
process.once("SIGINT", () => void client.close());
const months = client.queue(queues.months);
const reports = client.queue(queues.reports);

/** Stands for slow work, such as a large query. */
async function sumMonth(job, { signal }) {
  const { customer, month } = job.data;
  if (month < "2020-01") {
    throw new Error(`the books of ${month} are archived`);
  }
  for (let step = 1; step <= STEPS; step++) {
    await sleep(STEP_MS, undefined, { signal });
    job.progress({ percent: (100 * step) / STEPS });
  }
  return { month, total: customer.length * Number(month.slice(-2)) };
}

/** Runs from its start after each wait, and gets the stored outcomes of its earlier calls. */
async function assemble(job) {
  const { customer } = job.data;
  const orders = job.data.months.map((month) => ({ customer, month }));
  const parts = await job.children("months", months, orders, { key: customer });
  const total = parts.reduce((sum, part) => sum + part.total, 0);
  const approval =
    total < APPROVAL_FROM_TOTAL ? { by: null } : await job.waitFor("approval", { timeoutMs: "7d" });
  if (approval === undefined) {
    return job.reject(new Error("the report was not approved within a week"));
  }
  await job.step("announce", ({ id }) =>
    console.log(`mail ${id}: the report of ${customer} is ready`),
  );
  return { customer, months: parts, total, approvedBy: approval.by };
}

await Promise.all([
  months.work(sumMonth, { concurrency: 10, timeoutMs: "1m" }),
  reports.work(assemble, { concurrency: 10, timeoutMs: "1m" }),
]);
