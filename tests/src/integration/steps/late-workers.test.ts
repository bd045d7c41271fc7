// The stored times decide a wait, so a worker that was down gives the outcome of one that was up.

import { defineQueue, json } from "millrace";
import { describe, expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const offers = defineQueue("offers", { steps: true, result: json() });
const pages = defineQueue("pages", { result: json() });

const expired = (job) => job.sleep("deadline", "15s").then(() => "expired");
const timed = async (job) => (await job.waitFor("a", { timeoutMs: "15s" })) ?? "expired";
const race = (job) => Promise.race([expired(job), job.waitFor("a")]);
const both = (job) => Promise.race([expired(job), job.waitFor("a").then(() => job.waitFor("b"))]);
const either = (job) => Promise.race([job.waitFor("a"), job.waitFor("b")]);
const children = (job) => Promise.race([expired(job), job.children("write", pages, [1, 2])]);
const afterSleep = (job) => expired(job).then(() => job.waitFor("a", { timeoutMs: 0 }));

describe.each(["up", "down"])("with a worker that is %s", (worker) => {
  it.each([
    ["a notification in time", timed, { a: 10 }, "a"],
    ["a notification after the timeout", timed, { a: 20 }, "expired"],
    ["a notification before its wait", afterSleep, { a: 10 }, "a"],
    ["a race with a notification in time", race, { a: 10 }, "a"],
    ["a race with a late notification", race, { a: 20 }, "expired"],
    ["a race with two waits in time", both, { a: 5, b: 10 }, "b"],
    ["a race whose second wait is late", both, { a: 5, b: 20 }, "expired"],
    ["a race of notifications", either, { b: 5, a: 10 }, "b"],
    ["a race with children in time", children, { pages: 10 }, [1, 2]],
    ["a race with late children", children, { pages: 20 }, "expired"],
  ])("%s", (_, handler, seconds, expected) =>
    simulated(async ({ client, connect, sleep }) => {
      const queue = client.queue(offers);
      await Promise.all([queue.ready(), client.queue(pages).ready()]);
      const first = connect().queue(offers).worker();
      void first.run(handler);
      await sleep(3_000);
      const { jobId } = await queue.add({});
      for (const [name, second] of Object.entries(seconds)) {
        void sleep(second * 1_000).then(() =>
          name === "pages"
            ? client.queue(pages).work(({ data }) => data)
            : queue.notify(jobId, name, name),
        );
      }
      await sleep(3_000);
      if (worker === "down") {
        await first.close();
      }
      await sleep(40_000);
      void queue.work(handler);
      expect(await queue.result(jobId, { timeoutMs: "1m" })).toEqual(expected);
    }),
  );
});
