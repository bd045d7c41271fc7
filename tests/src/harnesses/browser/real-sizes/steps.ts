// The steps on a job's page.

import assert from "node:assert/strict";
import { defineQueue, json, type Millrace } from "millrace";
import { until } from "../../../support/process/until.js";
import { type Cases, times } from "./scene.js";

/** Resolves when the job `book` has written its pages and waits for an approval. */
async function startBook(client: Millrace) {
  const pages = client.queue(
    defineQueue("pages", { data: json<number>(), result: json<number>() }),
  );
  const books = client.queue(defineQueue("books", { steps: true, result: json<unknown>() }));
  void pages.work(({ data }) => data);
  void books.work(async (job) => {
    await job.step("plan", () => "<b>two pages</b>");
    await job.children("write", pages, [1, 2]);
    return await job.waitFor("approval", { timeoutMs: "7d" });
  });
  await books.add({}, { id: "book" });
  await until(
    "the wait",
    async () => (await books.job("book")).waitingFor?.[0]?.name === "approval",
  );
  return books;
}

export const stepCases: Cases = {
  async "a job shows its steps, and a notification ends its wait"(scene) {
    const books = await startBook(await scene.start());
    await scene.open("queues/books/books?id=book");
    await scene.sees("2 of 2 done in pages, 0 failed");
    await scene.sees("<b>two pages</b>");
    assert.deepEqual(await scene.column("Steps", "State"), ["done", "done", "waiting"]);
    await scene.follow("2 of 2 done in pages, 0 failed");
    await scene.sees("Child 1");
    assert.deepEqual(await scene.column("Children", "State"), ["done", "done"]);
    assert.equal(await scene.page.getByRole("button", { name: /^Run now/ }).count(), 0);
    await scene.look("steps");
    await scene.press("Notify…");
    await scene.dialog.getByLabel("Value").fill('{"by":"ada"}');
    await scene.look("notify");
    await scene.press("Notify");
    assert.deepEqual(await books.result("book"), { by: "ada" });
    await scene.loses("The job waits for");
  },

  async "a notification that the job cannot get says why"(scene) {
    const books = await startBook(await scene.start());
    await scene.open("queues/books/books?id=book");
    await scene.press("Notify…");
    await books.pause();
    await books.notify("book", "approval", "first");
    await scene.press("Notify");
    await scene.sees("because it has another value of this name");
  },

  async "a failed job is retried from a step, after a list of what it forgets"(scene) {
    const definition = defineQueue("books", {
      steps: true,
      result: json(),
      retry: { attempts: 1 },
    });
    const books = (await scene.start()).queue(definition);
    const answers = ["{", "7"];
    void books.work(async (job) => {
      await job.step("plan", () => 1);
      await job.sleep("pause", 1);
      const answer = await job.step("ask", () => answers.shift() ?? "");
      return await job.step("parse", () => JSON.parse(answer));
    });
    await books.add({}, { id: "book" });
    await assert.rejects(books.result("book"), { code: "JOB_FAILED" });
    await scene.open("queues/books/books?id=book");
    await scene.press("Retry from a step…");
    await scene.dialog.getByLabel("Step").selectOption("plan");
    await scene.sees('would forget the finished wait "pause"');
    await scene.dialog.getByLabel("Step").selectOption("ask");
    await scene.sees("ask (done)");
    await scene.sees("parse (failed)");
    await scene.look("retry-from");
    await scene.press("Forget and retry");
    await scene.sees("The job runs again from ask.");
    assert.equal(await books.result("book"), 7);
  },

  async "removing a parent also removes its children"(scene) {
    const client = await scene.start();
    const pages = client.queue(defineQueue("pages", { result: json() }));
    const books = client.queue(defineQueue("books", { steps: true }));
    void books.work((job) => job.children("write", pages, [1, 2]));
    await books.add({}, { id: "book" });
    await until("the wait", async () => (await books.job("book")).state === "retrying");
    assert.equal((await pages.counts()).waiting, 2);
    await scene.open("queues/books/books?id=book");
    await scene.press("Remove book");
    await scene.press("Remove");
    await until("the children's end", async () => (await pages.counts()).waiting === 0);
    await scene.sees("abandoned");
  },

  async "suspended jobs have their own list, which no action on retrying jobs touches"(scene) {
    const client = await scene.start();
    const retry = { attempts: 9, backoffMs: "1h", backoffMaxMs: "1h" } as const;
    const orders = client.queue(
      defineQueue("orders", { data: json<number>(), steps: true, retry }),
    );
    await Promise.all(times(62, (at) => orders.add(at, { id: `order-${at}` })));
    void orders.work(
      (job) =>
        job.data < 2
          ? job.step("charge", () => Promise.reject(new Error("card declined")))
          : job.waitFor(job.data < 5 ? "payment" : "approval", { timeoutMs: "7d" }),
      { concurrency: 20 },
    );
    await until("the waits", async () => (await orders.counts()).retrying === 62);
    await scene.open("queues");
    assert.deepEqual(await scene.column("Queues", "Suspended"), ["60", "0"]);
    await scene.sees(/^60( suspended)?$/);
    await scene.look("queues");
    await scene.open("queues/orders?state=suspended");
    await scene.sees("in 6 d 23 h");
    await scene.look("suspended");
    await scene.press("Next");
    await scene.follow("order-40");
    await scene.sees("The job waits for");
    await scene.page.goBack();
    await scene.sees("Page 2");
    await scene.press("Previous");
    await scene.follow('the notification "payment"');
    await until(
      "three jobs",
      async () => (await scene.column("suspended jobs", "Job")).length === 3,
    );
    const table = await scene.page.getByRole("table", { name: "suspended jobs" }).elementHandle();
    // A refresh of the counts must leave the list as it is.
    await scene.page.waitForTimeout(2_500);
    assert.ok(await table?.isVisible());
    await scene.follow("Retrying 2");
    await scene.sees("card declined");
    assert.deepEqual(await scene.column("retrying jobs", "Failed tries"), ["1", "1"]);
    await scene.look("retrying-steps");
    await scene.press("Remove all 2…");
    await scene.sees("Remove 2 retrying jobs");
    await scene.press("Remove");
    await scene.sees("Removed 2 jobs");
    assert.equal((await orders.counts()).retrying, 60);
  },

  async "a delayed job does not show the steps of the older job of its id"(scene) {
    const books = await startBook(await scene.start());
    await books.add({}, { id: "book", replace: true, delayMs: "1h" });
    await scene.open("queues/books?state=delayed");
    await scene.follow("book");
    await scene.page.locator(".job-head").getByText("delayed").waitFor();
    // The page asks for steps every two seconds.
    await scene.page.waitForTimeout(3_000);
    assert.doesNotMatch(await scene.page.locator("main").innerText(), /Notify|two pages/);
  },
};
