// A run that is delivered many times.

import { defineQueue, json } from "millrace";
import { KeyLog } from "millrace/internal";
import { expect, it, onTestFinished } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const ROUNDS = 40;

/** Counts the records that all reads of keys return. */
function countReads() {
  const { read } = KeyLog.prototype;
  const count = { records: 0 };
  KeyLog.prototype.read = async function (options) {
    const history = await read.call(this, options);
    count.records += history.records.length;
    return history;
  };
  onTestFinished(() => {
    KeyLog.prototype.read = read;
  });
  return count;
}

it.each(["sleep", "waitFor"])("a loop with %s reads only its new records in each round", (kind) =>
  simulated(async ({ client, sleep }) => {
    const count = countReads();
    const queue = client.queue(defineQueue("polls", { steps: true, result: json() }));
    void queue.work(async (job) => {
      for (let round = 0; round < ROUNDS; round++) {
        await job.step(`poll-${round}`, () => "x".repeat(1_000));
        await (kind === "sleep" ? job.sleep(`${round}`, 1_000) : job.waitFor(`${round}`));
      }
      return "done";
    });
    const { jobId } = await queue.add({});
    for (let round = 0; kind === "waitFor" && round < ROUNDS; round++) {
      await sleep(2_000);
      await queue.notify(jobId, `${round}`);
    }
    expect(await queue.result(jobId, { timeoutMs: "5m" })).toBe("done");
    expect(count.records).toBeLessThan(8 * ROUNDS);
  }),
);
