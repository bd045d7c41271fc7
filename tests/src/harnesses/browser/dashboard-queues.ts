// The pages of a queue and of its jobs, at a phone's width, with jobs in each state.

import type { Millrace, QueueConsumer, QueueRecord } from "millrace";
import type { Page } from "playwright-core";
import type { Report } from "./report.js";

const topic = "thumbnails";
const group = "resizers";

interface Scene {
  readonly look: () => Promise<void>;
  readonly report: Report;
}

async function fillQueue(client: Millrace): Promise<QueueConsumer> {
  const admin = client.admin();
  await admin.createTopic(topic, { partitions: 1 });
  await admin.schedules.upsert({ id: "sweep", topic, everyMs: "1d", value: "all" });
  const producer = client.producer();
  const waiting = Array.from({ length: 30 }, (_, index) => `photo-${index}`);
  const ids = ["finished", "broken", "throttled", "slow", ...waiting];
  await producer.send(
    ids.map((recordId) => ({ topic, recordId, value: `{"file":"${recordId}.png"}` })),
  );
  await producer.send({ topic, recordId: "tomorrow", value: "a", delayMs: "1d" });
  await producer.send({ topic, value: "without an id", delayMs: "2d" });
  const worker = client.consumer({ group, topics: topic, mode: "queue" });
  await new Promise<void>((isRunning) => {
    const outcomes: Record<string, (job: QueueRecord) => unknown> = {
      broken: (job) => job.reject(new Error("not an image")),
      throttled: (job) => job.postpone({ delayMs: "1h" }),
      slow: () => new Promise(() => isRunning()),
    };
    void worker.run((job) => outcomes[job.recordId ?? ""]?.(job), {
      deadLetter: "thumbnails-dead",
    });
  });
  return worker;
}

const follow = (page: Page, name: string | RegExp): Promise<void> =>
  page.getByRole("link", { name, exact: true }).click();
const press = (page: Page, name: string | RegExp): Promise<void> =>
  page.getByRole("button", { name, exact: true }).click();

async function search(page: Page, text: string): Promise<void> {
  await page.getByLabel("Search jobs").fill(text);
  await press(page, "Search");
}

async function findJobs(page: Page, { look }: Scene): Promise<void> {
  await page.getByText("photo-0.png").waitFor();
  await look();
  await press(page, "Next");
  await page.getByText("photo-29.png").waitFor();
  await search(page, "PHOTO-7.");
  await page.getByText("photo-7.png").waitFor();
  await page.getByText("photo-8.png").waitFor({ state: "hidden" });
  await search(page, "finished");
  await follow(page, "The job finished of thumbnails: done");
  await page.getByText("finished.png").waitFor();
  await follow(page, group);
  await follow(page, "Running 1");
  await page.getByText("slow.png").waitFor();
  await follow(page, "Retrying 1");
  await follow(page, "throttled");
  await page.getByText("Next attempt").waitFor();
  await follow(page, group);
}

async function changeDelayedJobs(page: Page, { look }: Scene): Promise<void> {
  await follow(page, "Delayed 2");
  await page.getByText("without an id").waitFor();
  await look();
  await press(page, "Run now tomorrow");
  await press(page, "Run now");
  await page.getByRole("link", { name: "Waiting 31" }).waitFor();
  await follow(page, /^job-\d+-/);
  await page.getByRole("heading", { name: "Value" }).waitFor();
  await press(page, /^Remove job-/);
  await press(page, "Remove");
  await page.getByText("The job was not found").waitFor();
  await follow(page, group);
}

async function retryDeadJob(page: Page, { look }: Scene): Promise<void> {
  await follow(page, "Failed –");
  await follow(page, "dead letters");
  await page.getByText("not an image").first().waitFor();
  await page.goBack();
  await search(page, "broken");
  await follow(page, "The job broken of thumbnails: failed");
  await page.getByText(/not an image\s+at /).waitFor();
  await look();
  await press(page, "Retry 1…");
  await page.getByText("for the group that failed: resizers").waitFor();
  await look();
  await press(page, "Retry");
  await page.locator(".job-head").getByText("waiting").waitFor();
}

async function countForAnotherGroup(client: Millrace, recordId: string): Promise<number> {
  await using consumer = client.consumer({ group: "indexers", topics: topic, from: "earliest" });
  let count = 0;
  for await (const record of consumer.records({ until: "end" })) {
    count += Number(record.recordId === recordId);
  }
  return count;
}

export async function inspectQueue(
  page: Page,
  client: Millrace,
  { look, report }: Scene,
): Promise<void> {
  const { queues, scheduled } = client.admin();
  const worker = await fillQueue(client);
  await follow(page, "Queues");
  // The columns are workers, waiting, running, retrying, delayed and failed.
  await page.getByRole("row", { name: /^resizers thumbnails 1 30 1 1 2 – / }).waitFor();
  await page.getByRole("row", { name: /^sweep thumbnails every/ }).waitFor();
  await look();
  const size = page.viewportSize() ?? { width: 1280, height: 800 };
  await page.setViewportSize({ ...size, width: 390 });
  const tooWide: string[] = [];
  const lookNarrow = async (): Promise<void> => {
    if (await page.evaluate("document.documentElement.scrollWidth > innerWidth")) {
      tooWide.push(page.url());
    }
    await look();
  };
  await follow(page, group);
  await press(page, "Pause");
  await page.getByRole("button", { name: "Resume" }).waitFor();
  report.check("a queue is paused", (await queues.settings(group)).paused);
  for (const step of [findJobs, changeDelayedJobs, retryDeadJob]) {
    await step(page, { look: lookNarrow, report });
  }
  report.check(
    "jobs are paged, searched and opened at a phone's width",
    tooWide.length === 0,
    tooWide,
  );
  const waiting = (await queues.jobs(group, { state: "waiting" }))
    .slice(30)
    .map(({ recordId }) => recordId);
  const isChanged =
    waiting.join() === "tomorrow,broken" && (await scheduled.list()).records.length === 0;
  report.check("jobs are run now, cancelled and retried", isChanged, waiting);
  report.check(
    "a retry is only for the group that failed",
    (await countForAnotherGroup(client, "broken")) === 1,
  );
  await page.setViewportSize(size);
  await worker.close({ timeoutMs: 0 });
}
